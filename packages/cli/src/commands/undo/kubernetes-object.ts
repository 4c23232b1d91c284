/** Reads from a stored object of Kubernetes what its garbage collector goes by. */
import { ByteReader, DecodeError } from "@caucus/base";

/** The default of the API server's `--etcd-prefix`, and the two of OpenShift. */
const KNOWN_ROOT = /^\/(registry|kubernetes\.io|openshift\.io)\//;
const PROTOBUF = "k8s\0";
const ENCRYPTED = "k8s:enc:";

/** The numbers of the protobuf fields, from the `generated.proto` files of k8s.io/apimachinery. */
const ENVELOPE_OBJECT = 2;
const OBJECT_METADATA = 1;
const METADATA = { namespace: 3, uid: 5, deletionTimestamp: 9, ownerReferences: 13 } as const;
const OWNER = { kind: 1, name: 3, uid: 4 } as const;
const [VARINT, LENGTH_DELIMITED] = [0, 2];

export interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

export interface KubernetesObject {
  /** False if it is encrypted, or in an unknown format. Its other fields are empty then. */
  readonly isReadable: boolean;
  readonly uid: string;
  readonly namespace: string;
  readonly isTerminating: boolean;
  readonly owners: readonly Owner[];
}

export const UNREADABLE: KubernetesObject = {
  isReadable: false,
  uid: "",
  namespace: "",
  isTerminating: false,
  owners: [],
};

/**
 * The prefix of all keys of the Kubernetes that this key belongs to, if it does. Under another prefix
 * than the known ones, only the first bytes of a built-in object tell.
 *
 * Such a key needs a revision of its own. A client of the API server whose watch ends within a revision
 * resumes after it, and never learns of the other objects.
 */
export function kubernetesRootOf(key: string, value: Buffer | undefined): string | undefined {
  const isMarked = [PROTOBUF, ENCRYPTED].some((mark) => beginsWith(value, mark));
  return (isMarked ? /^\/[^/]+\// : KNOWN_ROOT).exec(key)?.[0];
}

/** Built-in objects are stored in protobuf, and custom resources in JSON. */
export function readKubernetesObject(value: Buffer): KubernetesObject {
  try {
    return beginsWith(value, PROTOBUF)
      ? fromProtobuf(value.subarray(PROTOBUF.length))
      : fromJson(value.toString());
  } catch (thrown) {
    if (thrown instanceof DecodeError || thrown instanceof SyntaxError) return UNREADABLE;
    throw thrown;
  }
}

function beginsWith(value: Buffer | undefined, mark: string): boolean {
  return value?.toString("latin1", 0, mark.length) === mark;
}

function fromProtobuf(envelope: Uint8Array): KubernetesObject {
  const [object] = fieldOf(envelope, ENVELOPE_OBJECT);
  const [metadata] = object === undefined ? [] : fieldOf(object, OBJECT_METADATA);
  if (metadata === undefined) return UNREADABLE;
  return {
    isReadable: true,
    uid: textOf(metadata, METADATA.uid),
    namespace: textOf(metadata, METADATA.namespace),
    isTerminating: fieldOf(metadata, METADATA.deletionTimestamp).next().done !== true,
    owners: Array.from(fieldOf(metadata, METADATA.ownerReferences), (owner) => ({
      kind: textOf(owner, OWNER.kind),
      name: textOf(owner, OWNER.name),
      uid: textOf(owner, OWNER.uid),
    })),
  };
}

/** Each value of a length-delimited field. The messages that are read here have only those and varints. */
function* fieldOf(message: Uint8Array, number: number): Generator<Uint8Array> {
  for (const reader = new ByteReader(message); reader.remaining > 0; ) {
    const tag = reader.varint();
    if (tag % 8 === VARINT) while (reader.u8() >= 0x80);
    else if (tag % 8 !== LENGTH_DELIMITED) throw new DecodeError("an unexpected wire type");
    else if (tag >>> 3 === number) yield reader.bytes();
    else reader.skip(reader.varint());
  }
}

function textOf(message: Uint8Array, number: number): string {
  const [bytes = new Uint8Array()] = fieldOf(message, number);
  return Buffer.from(bytes).toString();
}

function fromJson(text: string): KubernetesObject {
  const metadata: unknown = Object(JSON.parse(text)).metadata;
  if (typeof metadata !== "object" || metadata === null) return UNREADABLE;
  const field = (of: unknown, name: string): string => {
    const value: unknown = Object(of)[name];
    return typeof value === "string" ? value : "";
  };
  const owners: unknown = Reflect.get(metadata, "ownerReferences") ?? [];
  if (!Array.isArray(owners)) return UNREADABLE;
  return {
    isReadable: true,
    uid: field(metadata, "uid"),
    namespace: field(metadata, "namespace"),
    isTerminating: field(metadata, "deletionTimestamp") !== "",
    owners: owners.map((owner: unknown) => ({
      kind: field(owner, "kind"),
      name: field(owner, "name"),
      uid: field(owner, "uid"),
    })),
  };
}
