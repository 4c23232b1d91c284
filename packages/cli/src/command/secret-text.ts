const SECRET = /(caucus-(?:secret|agent|invite)-1-)[\w-]{40,}/g;

/** Hides any secret or invitation that has ended up in a message, such as in place of a path. */
export function withoutSecrets(text: string): string {
  return text.replaceAll(SECRET, "$1…");
}

export function holdsSecret(text: string): boolean {
  return withoutSecrets(text) !== text;
}
