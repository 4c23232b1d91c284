/** Reads from a stored object of Kubernetes what its controllers go by when they delete something. */
import { inflateRawSync } from "node:zlib";
import { ByteReader, DecodeError } from "@caucus/base";

const PROTOBUF = "k8s\0";
const ENCRYPTED = "k8s:enc:";
/** With --storage-compression-config, a byte for the algorithm and a checksum of four follow this. */
const FRAME = "\0k8s";
const FRAME_HEAD_BYTES = 9;
const [STORED, DEFLATED] = [0, 1];
/** An API server compresses no more than 1,472 KiB. */
const INFLATED_BYTES_MAX = 2 * 1_024 * 1_024;
const ENCRYPTION_KEY = /^k8s:enc:([^:]+:v\d+:[^:]+):/;
const ENCRYPTION_HEAD_BYTES = 512;
const TOKEN_TYPE = "kubernetes.io/service-account-token";
const ACCOUNT_ANNOTATION = "kubernetes.io/service-account.";

/** The numbers of the protobuf fields, from the `generated.proto` files of k8s.io/apimachinery and k8s.io/api. */
const ENVELOPE_OBJECT = 2;
const OBJECT_METADATA = 1;
const OBJECT_SPEC = 2;
const SECRET_TYPE = 3;
const METADATA = {
  namespace: 3,
  uid: 5,
  deletionTimestamp: 9,
  annotations: 12,
  ownerReferences: 13,
  finalizers: 14,
} as const;
const MAP_ENTRY = { key: 1, value: 2 } as const;
const CLAIM_SPEC = { volumeName: 3 } as const;
const VOLUME_SPEC = { claimRef: 4, persistentVolumeReclaimPolicy: 5 } as const;
const CLAIM_REF = { namespace: 2, name: 3, uid: 4 } as const;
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
  readonly finalizers: readonly string[];
  /** Whether it can't be read, but may be an object: all but an empty value, and JSON without metadata. */
  readonly isOpaque: boolean;
  /** As `PROVIDER:VERSION:NAME`, or empty. */
  readonly encryptionKey: string;
  /** Of an object in JSON. */
  readonly group: string;
  /** Of a Secret with a token, which is deleted without its ServiceAccount. The uid may be empty. */
  readonly account: Omit<Owner, "kind"> | undefined;
  /** Of a claim: the name of its volume, or empty. */
  readonly volume: string;
  /** Of a volume that is or was bound. The path is `NAMESPACE/NAME`. */
  readonly claim:
    | { readonly path: string; readonly uid: string; readonly reclaimPolicy: string }
    | undefined;
}

/** By their keys. */
export type Objects = Map<string, KubernetesObject>;

const UNREADABLE: KubernetesObject = {
  isReadable: false,
  uid: "",
  namespace: "",
  isTerminating: false,
  owners: [],
  finalizers: [],
  isOpaque: false,
  encryptionKey: "",
  group: "",
  account: undefined,
  volume: "",
  claim: undefined,
};

/** A new instance each time, because a review takes the same instance for an object that is not written. */
export function opaqueObject(encryptionKey = ""): KubernetesObject {
  return { ...UNREADABLE, isOpaque: true, encryptionKey };
}

/** Whether the first bytes are such as only Kubernetes writes. */
export function isMarked(value: Buffer): boolean {
  return [PROTOBUF, ENCRYPTED, FRAME].some((mark) => beginsWith(value, mark));
}

export function encryptionKeyOf(value: Buffer): string {
  return ENCRYPTION_KEY.exec(value.toString("utf8", 0, ENCRYPTION_HEAD_BYTES))?.[1] ?? "";
}

/** Built-in objects are stored in protobuf, and custom resources in JSON. */
export function readKubernetesObject(value: Buffer, key = ""): KubernetesObject {
  if (value.length === 0) return UNREADABLE;
  if (beginsWith(value, ENCRYPTED)) return opaqueObject(encryptionKeyOf(value));
  try {
    const plain = beginsWith(value, FRAME) ? unframed(value) : value;
    return beginsWith(plain, PROTOBUF)
      ? fromProtobuf(plain.subarray(PROTOBUF.length), key)
      : fromJson(plain.toString());
  } catch (thrown) {
    if (thrown instanceof DecodeError || thrown instanceof SyntaxError) return opaqueObject();
    throw thrown;
  }
}

/** Deflated bytes follow their former length, as a varint. */
function unframed(frame: Buffer): Buffer {
  const [algorithm, rest] = [frame[FRAME.length], frame.subarray(FRAME_HEAD_BYTES)];
  if (algorithm === STORED) return rest;
  if (algorithm !== DEFLATED) throw new DecodeError("an unknown algorithm");
  const deflated = rest.subarray(rest.findIndex((byte) => byte < 0x80) + 1);
  try {
    return inflateRawSync(deflated, { maxOutputLength: INFLATED_BYTES_MAX });
  } catch {
    throw new DecodeError("damaged, or too large");
  }
}

function beginsWith(value: Buffer, mark: string): boolean {
  return value.toString("latin1", 0, mark.length) === mark;
}

function fromProtobuf(envelope: Uint8Array, key: string): KubernetesObject {
  const object = partOf(envelope, ENVELOPE_OBJECT);
  const [metadata] = fieldOf(object, OBJECT_METADATA);
  if (metadata === undefined) return opaqueObject();
  const namespace = textOf(metadata, METADATA.namespace);
  const resource = key.split("/").at(namespace === "" ? -2 : -3);
  const specOf = (wanted: string): Uint8Array =>
    resource === wanted ? partOf(object, OBJECT_SPEC) : new Uint8Array();
  const volumeSpec = specOf("persistentvolumes");
  const claimRef = partOf(volumeSpec, VOLUME_SPEC.claimRef);
  const annotation = (name: string): string => {
    const entries = [...fieldOf(metadata, METADATA.annotations)];
    const entry = entries.find((one) => textOf(one, MAP_ENTRY.key) === name);
    return entry === undefined ? "" : textOf(entry, MAP_ENTRY.value);
  };
  return {
    ...UNREADABLE,
    isReadable: true,
    uid: textOf(metadata, METADATA.uid),
    namespace,
    isTerminating: fieldOf(metadata, METADATA.deletionTimestamp).next().done !== true,
    owners: Array.from(fieldOf(metadata, METADATA.ownerReferences), (owner) => ({
      kind: textOf(owner, OWNER.kind),
      name: textOf(owner, OWNER.name),
      uid: textOf(owner, OWNER.uid),
    })),
    finalizers: Array.from(fieldOf(metadata, METADATA.finalizers), (one) => `${Buffer.from(one)}`),
    account: accountOf(resource === "secrets" ? textOf(object, SECRET_TYPE) : "", annotation),
    volume: textOf(specOf("persistentvolumeclaims"), CLAIM_SPEC.volumeName),
    claim: claimOf(
      (name) => textOf(claimRef, CLAIM_REF[name]),
      textOf(volumeSpec, VOLUME_SPEC.persistentVolumeReclaimPolicy),
    ),
  };
}

function accountOf(
  type: string,
  annotation: (name: string) => string,
): KubernetesObject["account"] {
  if (type !== TOKEN_TYPE) return undefined;
  return {
    name: annotation(`${ACCOUNT_ANNOTATION}name`),
    uid: annotation(`${ACCOUNT_ANNOTATION}uid`),
  };
}

/** A reference without a uid only reserves the volume. */
function claimOf(
  reference: (field: keyof typeof CLAIM_REF) => string,
  reclaimPolicy: string,
): KubernetesObject["claim"] {
  const uid = reference("uid");
  if (uid === "") return undefined;
  return { path: `${reference("namespace")}/${reference("name")}`, uid, reclaimPolicy };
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

function partOf(message: Uint8Array, number: number): Uint8Array {
  const [bytes = new Uint8Array()] = fieldOf(message, number);
  return bytes;
}

function textOf(message: Uint8Array, number: number): string {
  return Buffer.from(partOf(message, number)).toString();
}

function fromJson(text: string): KubernetesObject {
  const object: Record<string, unknown> = Object(JSON.parse(text));
  const { metadata, spec } = object;
  if (typeof metadata !== "object" || metadata === null) return UNREADABLE;
  const field = (of: unknown, name: string): string => {
    const value: unknown = Object(of)[name];
    return typeof value === "string" ? value : "";
  };
  const owners: unknown = Reflect.get(metadata, "ownerReferences") ?? [];
  const finalizers: unknown = Reflect.get(metadata, "finalizers") ?? [];
  if (!Array.isArray(owners) || !Array.isArray(finalizers)) return opaqueObject();
  const apiVersion = field(object, "apiVersion");
  const ifKind = (kind: string, part: unknown): unknown =>
    apiVersion === "v1" && object["kind"] === kind ? part : undefined;
  const volumeSpec = ifKind("PersistentVolume", spec);
  return {
    ...UNREADABLE,
    isReadable: true,
    uid: field(metadata, "uid"),
    namespace: field(metadata, "namespace"),
    isTerminating: field(metadata, "deletionTimestamp") !== "",
    owners: owners.map((owner: unknown) => ({
      kind: field(owner, "kind"),
      name: field(owner, "name"),
      uid: field(owner, "uid"),
    })),
    finalizers: finalizers.filter((one) => typeof one === "string"),
    group: /^[^/]+(?=\/)/.exec(apiVersion)?.[0] ?? "",
    account: accountOf(field(ifKind("Secret", object), "type"), (name) =>
      field(Reflect.get(metadata, "annotations"), name),
    ),
    volume: field(ifKind("PersistentVolumeClaim", spec), "volumeName"),
    claim: claimOf(
      (name) => field(Object(volumeSpec).claimRef, name),
      field(volumeSpec, "persistentVolumeReclaimPolicy"),
    ),
  };
}
