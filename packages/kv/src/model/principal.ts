import { encodeUtf8 } from "@caucus/base";

/**
 * Who asks for something, as the member that received the request has proved it. It travels in the
 * envelope of a log entry. What the principal may do never travels: each replica looks that up.
 */
export type Principal =
  /** Whoever has the cluster's secret. */
  | { readonly kind: "root" }
  /** A member that acts on its own, for instance to end an expired lease. */
  | { readonly kind: "member" }
  | { readonly kind: "token"; readonly id: string }
  | { readonly kind: "certificate"; readonly name: string; readonly expiresAtMs: number }
  | {
      readonly kind: "jwt";
      /** The subject. */
      readonly name: string;
      /** The roles that the issuer has named. Those that do not exist mean nothing. */
      readonly roles: readonly string[];
      readonly expiresAtMs: number;
    };

/** Maximum length of the name of a user, and of any other text in a principal, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 1_024;
/** Maximum number of roles that one token, JWT or user names. */
export const ROLES_MAX = 32;

/**
 * A *user* is what stays when a credential is renewed, so leases, sessions and limits belong to
 * users. The prefixes keep an issuer of JWTs or certificates from posing as anybody else.
 */
export const USER_PREFIXES = { token: "token:", certificate: "cert:", jwt: "jwt:" } as const;

/** Whether the text can be the name of a user. */
export function isUserName(text: string): boolean {
  const prefix = Object.values(USER_PREFIXES).find((each) => text.startsWith(each));
  if (prefix === undefined || text === prefix || /[\p{Cc}\p{Cs}]/u.test(text)) return false;
  return encodeUtf8(text).length <= NAME_BYTES_MAX;
}
