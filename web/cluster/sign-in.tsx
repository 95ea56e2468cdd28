// The sign-in form, for clusters with users.
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorText } from "./error-text.ts";
import { CallError, type MemberCalls } from "./member-calls.ts";

export interface SignInProps {
  readonly calls: MemberCalls;
  readonly done: () => Promise<void>;
}

export function SignIn({ calls, done }: SignInProps): JSX.Element {
  const [problem, setProblem] = useState(
    calls.user === undefined
      ? ""
      : `You are no longer signed in. To continue where you left off, sign in as ${calls.user}.`,
  );
  const [isSubmitting, setSubmitting] = useState(false);
  const name = useRef<HTMLInputElement>(null);
  // `autofocus` works only once per document.
  useLayoutEffect(() => name.current?.focus(), []);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (isSubmitting) return;
    const form = new FormData(event.currentTarget as HTMLFormElement);
    setSubmitting(true);
    try {
      const { session } = calls;
      await calls.signIn(String(form.get("name")), String(form.get("password")));
      // The URL names the key that the previous user had selected.
      if (calls.session !== session) history.replaceState(undefined, "", "#");
      await done();
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      setProblem(
        /authentication failed/.test(error.message)
          ? "There is no such user, or the password is wrong."
          : errorText(error.message),
      );
    }
    setSubmitting(false);
  };
  return (
    <main>
      <form class="sign-in panel" onSubmit={submit}>
        <h1>This cluster requires authentication.</h1>
        <p class="second">Sign in with your user name and password.</p>
        <label>
          Name
          <input ref={name} name="name" autocomplete="username" required spellcheck={false} autocapitalize="none" />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <p class="problem" role="alert">
          {problem}
        </p>
        <button type="submit" class="button main" aria-disabled={isSubmitting}>
          Sign in
        </button>
      </form>
    </main>
  );
}
