/** The fields by which the requests of etcd name keys and locks. */
interface Naming {
  readonly key?: unknown;
  readonly name?: unknown;
  readonly success?: readonly { readonly request: { readonly value?: Naming } }[];
  readonly compare?: readonly Naming[];
}

/** The key under whose prefixes `caucus top` counts a request. */
export function firstKey(request: object | undefined): Uint8Array | undefined {
  if (request === undefined) return undefined;
  const fields: Naming = request;
  const key =
    fields.key ??
    fields.name ??
    fields.success?.[0]?.request.value?.key ??
    fields.compare?.[0]?.key;
  return key instanceof Uint8Array ? key : undefined;
}
