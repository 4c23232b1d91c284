/** A comment, as the compiler writes it before a member of a class or an interface. */
const MARKED = /^( +)\/\*\*(?:(?!\*\/).)*?@internal\b.*?\*\/\n/ms;

/**
 * Removes the members that are marked as internal from a declaration file. The compiler's
 * `stripInternal` would hide them from our other packages too. Their lines stay, empty, so that the
 * file's source map still fits.
 */
export function withoutInternalMembers(declarations: string): string {
  // The compiler indents the inner lines of a member, so the member ends with the first line at
  // the depth of its comment that ends in a semicolon.
  const member = new RegExp(`${MARKED.source}.*?^\\1\\S[^\\n]*;$`, "gms");
  return declarations.replace(member, (text) => text.replace(/.+/g, ""));
}
