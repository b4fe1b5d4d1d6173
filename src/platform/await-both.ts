// `awaitBoth` waits for two concurrent operations, such as two passes over one file. Unlike
// Promise.all, it waits for both to settle even if one fails, so that nothing is still running when
// the caller continues.
export async function awaitBoth<A, B>(first: Promise<A>, second: Promise<B>): Promise<[A, B]> {
  await Promise.allSettled([first, second])
  return [await first, await second]
}
