// Makes string-width start faster. Its pattern for emoji lists every skin tone and every joined
// sequence, and compiling those lists takes 35 ms on Node. The shorter pattern gives the same
// widths, because the library has a second rule that covers the joined sequences.
const longPattern = String.raw`/^\p{RGI_Emoji}$/v`

const forms = [
  String.raw`[\p{Basic_Emoji}\p{Emoji_Keycap_Sequence}]`,
  String.raw`[\p{RGI_Emoji_Flag_Sequence}\p{RGI_Emoji_Tag_Sequence}]`,
  String.raw`\p{Emoji_Modifier_Base}\p{Emoji_Modifier}`,
]

/** @type {(librarySource: string) => string} */
export const withShortPattern = (librarySource) =>
  librarySource.replace(longPattern, () => `/^(?:${forms.join('|')})$/v`)

export const shortEmoji = {
  name: 'short-emoji',
  transform: { filter: { id: /node_modules.string-width.index\.js$/ }, handler: withShortPattern },
}
