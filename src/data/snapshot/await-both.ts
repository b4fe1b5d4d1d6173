// together.ts: two passes over one file at the same time. When one fails the other is waited for,
// so that nothing goes on behind the back of whoever started them.
export async function awaitBoth<A, B>(first: Promise<A>, second: Promise<B>): Promise<[A, B]> {
  await Promise.allSettled([first, second])
  return [await first, await second]
}
