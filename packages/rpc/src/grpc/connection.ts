import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { CaucusError } from "@caucus/base";
import { GrpcConnection, pacerOf, requestHead } from "@caucus/grpc";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { ClientCall, type ReplyListener } from "./client-call.ts";
import { type Callee, type DialContext, type Dialling, dial } from "./dial.ts";
import { connectionBroke, notANode } from "./grpc-status.ts";
import { connectionOptions } from "./wire-rules.ts";

type OpenCall = Pick<ClientCall<unknown, unknown>, "begin" | "fail" | "path">;

/** Exactly one of the two is given. */
export type Answered<Reply> = (error: CaucusError | undefined, reply?: Reply) => void;

/**
 * One connection to another node, and the calls on it. It is made at once, and never again: when it
 * breaks, all calls fail. Nothing is sent before the callee has spoken HTTP/2, so a call that fails
 * before `hasConnected` has certainly not arrived.
 */
export class Connection {
  readonly #address: string;
  readonly #context: DialContext;
  readonly #calls: Set<OpenCall> = new Set();
  readonly #dialling: Dialling;
  #socket: Socket | undefined;
  #grpc: GrpcConnection | undefined;
  #hasConnected: boolean = false;
  #isMeasured: boolean = false;
  #failure: CaucusError | undefined;

  /** `firstStreamId` is for tests of running out of ids. */
  constructor(callee: Callee, context: DialContext, firstStreamId?: number) {
    this.#address = callee.address;
    this.#context = context;
    this.#dialling = dial(callee, context);
    this.#dialling.socket.then(
      (socket) => this.#greet(socket, firstStreamId),
      (thrown: unknown) => this.#end(CaucusError.from(thrown)),
    );
  }

  /** Whether calls may have been sent. */
  get hasConnected(): boolean {
    return this.#hasConnected;
  }

  /** Whether it can carry a new call now. */
  get isConnected(): boolean {
    return this.#hasConnected && this.#failure === undefined && this.#grpc?.isDraining === false;
  }

  /** Call on an answer that the callee gives at once. The first one measures the address (T34). */
  answered(): void {
    if (!this.#isMeasured) this.#context.reach.answered(this.#address, this.#tookMs());
    this.#isMeasured = true;
  }

  call<Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    listener: ReplyListener<Reply>,
  ): ClientCall<Request, Reply> {
    const call: ClientCall<Request, Reply> = new ClientCall({
      method,
      listener,
      address: this.#address,
      messageBytesMax: this.#context.config.grpcMessageBytesMax,
      released: () => {
        this.#calls.delete(call);
        // A connection that is only kept for later does not keep the process alive.
        if (this.#calls.size === 0) this.#socket?.unref();
      },
    });
    this.#calls.add(call);
    if (this.#failure !== undefined) call.fail(this.#failure);
    else if (this.#hasConnected) this.#begin(call);
    return call;
  }

  /** A call with one reply. */
  ask<Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    done: Answered<Reply>,
  ): ClientCall<Request, Reply> {
    let reply: Reply | undefined;
    return this.call(method, {
      message: (message) => {
        reply = message;
      },
      ended: (error) => {
        if (error === undefined && reply !== undefined) done(undefined, reply);
        else done(error ?? notANode(this.#address));
      },
    });
  }

  /** A call with one request and one reply. After `timeoutMs`, it fails with `timeout`. */
  unary<Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    request: Request,
    timeoutMs: number,
    done: Answered<Reply>,
  ): void {
    const timer = setTimeout(() => {
      call.fail(new CaucusError("timeout", `${this.#address} did not answer in time`));
    }, timeoutMs);
    const call = this.ask(method, (error, reply) => {
      clearTimeout(timer);
      done(error, reply);
    });
    call.write(request);
    call.end();
  }

  /** Open calls fail, with `why` if it is given. What they have written may still leave. */
  close(why?: CaucusError): void {
    const message = `the call to ${this.#address} was cancelled, because this node is stopping`;
    this.#end(why ?? new CaucusError("unavailable", message));
  }

  #greet(socket: Socket, firstStreamId: number | undefined): void {
    if (this.#failure !== undefined || socket.destroyed) {
      socket.destroy();
      this.#end(connectionBroke(this.#address));
      return;
    }
    const { config, reach } = this.#context;
    this.#socket = socket;
    socket.on("error", (error) => this.#end(connectionBroke(this.#address, error)));
    this.#grpc = new GrpcConnection(socket, {
      ...connectionOptions(config),
      firstStreamId,
      pacer: pacerOf("members"),
      greeted: () => {
        if (this.#failure !== undefined) return;
        this.#hasConnected = true;
        reach.connected(this.#address, this.#tookMs());
        for (const call of this.#calls) this.#begin(call);
      },
      closed: () => {
        if (this.#failure !== undefined) return;
        this.#end(connectionBroke(this.#address, this.#grpc?.failure));
      },
    });
  }

  #begin(call: OpenCall): void {
    const grpc = this.#grpc;
    const usesTls = this.#socket instanceof TLSSocket;
    const head = requestHead({ authority: this.#address, usesTls }, call.path);
    const stream = grpc?.open(head);
    this.#socket?.ref();
    if (grpc !== undefined && stream !== undefined) call.begin(grpc, stream);
    else call.fail(connectionBroke(this.#address, grpc?.failure));
  }

  #tookMs(): number {
    return performance.now() - this.#dialling.beganMs;
  }

  #end(why: CaucusError): void {
    if (this.#failure !== undefined) return;
    this.#failure = why;
    this.#dialling.abort();
    for (const call of this.#calls) call.fail(why);
    const socket = this.#socket;
    if (socket === undefined) return;
    this.#grpc?.drain();
    // A socket that stayed would hold up the rotation of a secret.
    const lingerMs = this.#hasConnected ? this.#context.config.handshakeTimeoutMs : 0;
    setTimeout(() => socket.destroy(), lingerMs).unref();
  }
}
