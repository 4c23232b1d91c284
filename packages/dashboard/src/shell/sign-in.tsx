import type { VNode } from "preact";
import { Failure } from "../parts/blocks.tsx";
import { useAction } from "../parts/confirm.tsx";
import { visible } from "../parts/visible.tsx";
import { sentence } from "../parts/words.ts";

interface SignInProps {
  readonly open: (token: string) => Promise<void>;
  /** Why the last token stopped working. */
  readonly whyEnded: string | undefined;
}

export function SignIn({ open, whyEnded }: SignInProps): VNode {
  const { error, isBusy, run } = useAction();
  return (
    <main class="gate">
      <form
        class="panel"
        onSubmit={(event) => {
          event.preventDefault();
          const token = String(new FormData(event.currentTarget).get("token"));
          void run(() => open(token));
        }}
      >
        <h1 class="brand">
          <img src="icon.svg" alt="" width="28" height="28" />
          Sign in to Caucus
        </h1>
        {whyEnded && !error && <p class="notice warn">{visible(sentence(whyEnded))}</p>}
        <label>
          Token or JWT
          <input name="token" type="password" autocomplete="off" required autofocus />
        </label>
        {error && <Failure error={error} />}
        <button type="submit" class="primary" disabled={isBusy}>
          Sign in
        </button>
        <p class="aside">
          It stays in the memory of this page, so a reload asks again. Whoever has the secret of the
          cluster makes one with{" "}
          <code>caucus auth token create NAME --roles monitor,reader --secret-file FILE</code>.
        </p>
      </form>
    </main>
  );
}
