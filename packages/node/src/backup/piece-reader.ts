/** Reads bytes that come in pieces of any size. Each method gives fewer bytes once the source has ended. */
export class PieceReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async peek(length: number): Promise<Buffer> {
    while (this.#rest.length < length) {
      const { done, value } = await this.#source.next();
      if (done === true) break;
      this.#rest =
        this.#rest.length === 0
          ? Buffer.from(value.buffer, value.byteOffset, value.length)
          : Buffer.concat([this.#rest, value]);
    }
    return this.#rest.subarray(0, length);
  }

  async hasText(latin1: string, offset = 0): Promise<boolean> {
    return (await this.peek(offset + latin1.length)).toString("latin1", offset) === latin1;
  }

  async *pieces(length: number = Number.POSITIVE_INFINITY): AsyncGenerator<Uint8Array> {
    for (let left = length; left > 0 && (await this.peek(1)).length > 0; ) {
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async skip(length: number): Promise<void> {
    for await (const _ of this.pieces(length));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.();
  }
}
