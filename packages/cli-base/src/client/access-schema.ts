import type { OptionSchema } from "../options/option-schema.ts";

/** Whom a command trusts, and who it is. */
export interface AccessFlags {
  readonly caFile: string | undefined;
  readonly caPin: string | undefined;
  readonly tokenFile: string | undefined;
  readonly token: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  readonly secretFile: string | undefined;
  readonly secret: string | undefined;
}

const FILE = { type: "path", placeholder: "FILE" } as const;

export const ACCESS_SCHEMA: OptionSchema<AccessFlags> = {
  caFile: { ...FILE, doc: "The CAs that vouch for the nodes, as PEM." },
  caPin: {
    type: "text",
    placeholder: "PIN",
    doc: "Fetches the CA from the node, and trusts it only if it has this pin (sha256:…). Separate the old and the new pin by a comma while the secret is rotated.",
  },
  tokenFile: { ...FILE, doc: "A file with a token or JWT. It is read again when that expires." },
  token: { type: "text", settableBy: "environment", doc: "A token or JWT." },
  certFile: { ...FILE, doc: "A client certificate, as PEM." },
  keyFile: { ...FILE, doc: "The private key of --cert-file." },
  secretFile: {
    ...FILE,
    doc: "The secret of the cluster. It gives the CA, and makes you root unless you also give a token or certificate. It is never sent.",
  },
  secret: { type: "text", settableBy: "environment", doc: "Instead of --secret-file." },
};

export const ACCESS_FIELDS = Object.keys(ACCESS_SCHEMA) as readonly (keyof AccessFlags)[];
