/** Quotes text, if it needs that, so that a printed command can be pasted into bash or zsh. */
export function shellWord(text: string): string {
  return /^[\w./@+:,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
