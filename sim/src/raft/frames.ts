import { assert } from "@caucus/base";
import { decodeMessages, type FrameHeader, type MemberKey, type Message } from "@caucus/raft";

/** Groups messages by recipient: all messages for the same peer are sent together. */
export function framesByPeer(messages: readonly Message[]): ReadonlyMap<MemberKey, Message[]> {
  const frames = new Map<MemberKey, Message[]>();
  for (const message of messages) {
    const frame = frames.get(message.to);
    if (frame === undefined) frames.set(message.to, [message]);
    else frame.push(message);
  }
  return frames;
}

/** Decodes a frame and asserts that it is addressed to the node that reads it. */
export function decodeFrame(bytes: Uint8Array, header: FrameHeader): readonly Message[] {
  const frame = decodeMessages(bytes, header);
  assert(frame.kind === "messages", "a frame that is addressed well is taken for another's");
  return frame.messages;
}

/** Whether the message is small enough for a throttled machine. */
export function hasNoEntries(message: Message): boolean {
  return message.kind !== "append" || message.entries.length === 0;
}
