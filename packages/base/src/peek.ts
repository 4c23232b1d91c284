/** Returns at least the first `length` bytes of a source that has as many, and all its bytes from the start. */
export async function peek(
  source: AsyncIterable<Uint8Array>,
  length: number,
): Promise<[head: Uint8Array, all: AsyncIterable<Uint8Array>]> {
  const rest = source[Symbol.asyncIterator]();
  const read: Uint8Array[] = [];
  for (let left = length; left > 0; ) {
    const { done, value } = await rest.next();
    if (done === true) break;
    read.push(value);
    left -= value.length;
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    try {
      yield* read.splice(0);
      yield* { [Symbol.asyncIterator]: () => rest };
    } finally {
      await rest.return?.();
    }
  }
  return [Uint8Array.from(read.flatMap((piece) => [...piece.subarray(0, length)])), all()];
}
