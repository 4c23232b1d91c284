import { CaucusError } from "@caucus/client";
import type { VNode } from "preact";
import { hasDrafts } from "../keys/drafts.ts";
import { Failure } from "../parts/blocks.tsx";
import { useAction } from "../parts/confirm.tsx";
import { connect, PATIENTLY } from "../parts/session.ts";
import { WITHOUT_QUORUM } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { sentence } from "../parts/words.ts";

interface SignInProps {
  readonly open: (token: string) => Promise<void>;
  /** Why the last token stopped working. */
  readonly whyEnded: string | undefined;
}

/** A working day: the page does not keep the password, so it can't sign in again by itself. */
const SIGN_IN_TTL_MS = 8 * 3_600_000;

/** Only the cluster knows what a token is. A browser may fill in a name although the secret is one. */
async function signIn(given: string, password: string, open: SignInProps["open"]): Promise<void> {
  const name = given.trim().replace(/^user:/, "");
  if (name === "") {
    return await open(password.trim()).catch((thrown: unknown) => {
      const { code, message, reason } = CaucusError.from(thrown);
      if (code !== "invalid_argument" && reason !== "invalid_token") throw thrown;
      throw new CaucusError(code, `${message}; a password needs its name`);
    });
  }
  await connect()
    .auth.signIn({ name, password, ttlMs: SIGN_IN_TTL_MS }, PATIENTLY)
    .then(
      ({ token }) => open(token),
      (refusal: unknown) => open(password.trim()).catch(() => Promise.reject(refusal)),
    );
}

export function SignIn({ open, whyEnded }: SignInProps): VNode {
  const { error, isBusy, run } = useAction();
  return (
    <main class="gate">
      <form
        class="panel"
        onSubmit={(event) => {
          event.preventDefault();
          const form = new FormData(event.currentTarget);
          const [name, secret] = [String(form.get("name")), String(form.get("token"))];
          void run(() => signIn(name, secret, open));
        }}
      >
        <h1 class="brand">
          <img src="icon.svg" alt="" width="28" height="28" />
          Sign in to Caucus
        </h1>
        {whyEnded && !error && <p class="notice warn">{visible(sentence(whyEnded))}</p>}
        {hasDrafts() && (
          <p class="notice warn">Unsaved text is kept in this page, for the user who typed it.</p>
        )}
        <label>
          Name, if you have a password
          <input name="name" autocomplete="username" autocapitalize="none" />
        </label>
        <label>
          Password, token or JWT
          <input name="token" type="password" autocomplete="off" required autofocus />
        </label>
        {error && <Failure error={error} />}
        {error && WITHOUT_QUORUM.includes(error.code) && (
          <p class="aside">
            Without a leader, no password works, and no token can be made. Sign in with a token that
            has <code>cluster:view</code>, or run{" "}
            <code>caucus cluster explain --secret-file FILE</code> at a member.
          </p>
        )}
        <button type="submit" class="primary" disabled={isBusy}>
          Sign in
        </button>
        <p class="aside">
          Your token stays in the memory of this page, so a reload asks again. Whoever has the
          secret of the cluster makes one with{" "}
          <code>caucus auth token create NAME --roles monitor,reader --secret-file FILE</code>.
        </p>
      </form>
    </main>
  );
}
