/** A method of gRPC, with the encoding of its messages. The deserializers throw on damaged bytes. */
export interface MethodDefinition<Request, Reply> {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly requestDeserialize: (bytes: Uint8Array) => Request;
  readonly responseSerialize: (reply: Reply) => Buffer;
  readonly responseDeserialize: (bytes: Uint8Array) => Reply;
}
