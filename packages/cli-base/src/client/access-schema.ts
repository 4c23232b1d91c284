import type { AnySchema, FlagsOf } from "../options/option-schema.ts";

const FILE = { type: "path", placeholder: "FILE" } as const;

export const ACCESS_SCHEMA = {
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
} as const satisfies AnySchema;

export type AccessFlags = FlagsOf<typeof ACCESS_SCHEMA>;

export const ACCESS_FIELDS = Object.keys(ACCESS_SCHEMA) as readonly (keyof AccessFlags)[];
