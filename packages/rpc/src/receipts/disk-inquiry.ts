import type { MemberKey, Receipts } from "@caucus/raft";
import { contains, type ReceiptBook } from "./receipt-book.ts";

/**
 * Asks a caller which receipts its disk holds: once during the handshake, and occasionally after
 * it. The reply is compared with what this node knew when it asked. Receipts that it learns of
 * later don't count, because the caller may have stored them after replying.
 */
export class DiskInquiry {
  readonly #book: ReceiptBook;
  readonly #holder: MemberKey;
  readonly #startCounter: number;
  readonly #mayHold: (number: number) => Promise<boolean>;
  /** The receipts that the caller's disk held, according to its latest reply. */
  #held: Receipts = {};
  /**
   * The question that is still unanswered: the number of the receipt to store, and the receipts
   * that the caller's disk must already have held.
   */
  #question: { readonly number: number; readonly known: Receipts } | undefined;

  /**
   * `mayHold` resolves to false if the real member, asked at its configured address, lacks
   * this node's receipt `number`.
   */
  constructor(
    book: ReceiptBook,
    holder: MemberKey,
    startCounter: number,
    mayHold: (number: number) => Promise<boolean>,
  ) {
    this.#book = book;
    this.#holder = holder;
    this.#startCounter = startCounter;
    this.#mayHold = mayHold;
  }

  /** Whether this node knows of receipts that were missing from the caller's latest reply. */
  get isInDoubt(): boolean {
    return !contains(this.#held, this.#book.known(this.#holder));
  }

  /**
   * Asks a new question. Returns the number of the receipt that the caller must store; undefined if
   * the previous question is still unanswered.
   */
  ask(isAnew: boolean): number | undefined {
    if (this.#question !== undefined) return undefined;
    const number = this.#book.give(this.#holder, this.#startCounter, isAnew);
    this.#question = { number, known: this.#book.known(this.#holder) };
    return number;
  }

  /**
   * Call when the caller has stored receipt `number` on its disk, which held `held` before.
   * Resolves to `noted` once the receipt is recorded on the local disk as well.
   */
  async answered(
    number: number,
    held: Receipts,
  ): Promise<"noted" | "old-copy" | "impostor" | "unasked"> {
    const question = this.#question;
    if (question?.number !== number) return "unasked";
    this.#question = undefined;
    if (!contains(held, question.known)) return "old-copy";
    const receipt = { [this.#book.self]: number };
    if (this.#book.isNews(this.#holder, receipt) && !(await this.#mayHold(number)))
      return "impostor";
    this.#held = { ...held, ...receipt };
    // Record only the receipt that this node issued. The other members record their own, and
    // `held` is only the caller's claim.
    await this.#book.record(this.#holder, receipt);
    return "noted";
  }
}
