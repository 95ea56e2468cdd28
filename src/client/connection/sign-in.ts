// Password authentication, and the cached auth token.
//
// Members reject a token after authentication was enabled or disabled, or the cluster was restored. The client then
// authenticates again and retries the call, which is safe because the rejected attempt was not applied. However, an
// earlier attempt of an idempotent write may have been applied, so its IndeterminateError is passed on to the retry.
import { RpcError } from "../../protocol/etcd/index.ts";
import { type ErrorName, errorNameOf } from "../error-names.ts";
import { IndeterminateError } from "../errors.ts";
import { performance } from "../real-time.ts";
import { type Background, within } from "../within.ts";
import { UnsentError } from "./call-limiter.ts";
import type { Deadline } from "./deadline.ts";
import { QUEUE_TIMEOUT } from "./request.ts";

/** The result of one Authenticate call. It resolves with the token, or with undefined if authentication is disabled. */
export type Token = Promise<string | undefined>;

type Metadata = Readonly<Record<string, string>> | undefined;

interface CallContext extends Background {
  readonly deadline: Deadline;
  readonly metadata?: Metadata;
  /** Ends this call's wait for the token. The call then rejects as cancelled, before anything is sent. */
  readonly signal?: AbortSignal | undefined;
}

/** The errors with which members reject a missing or invalid token. */
const TOKEN_ERRORS: readonly ErrorName[] = ["invalid-token", "old-auth-revision", "empty-user"];

export const LOGIN_TIMEOUT = `${QUEUE_TIMEOUT}, because it waited for a login`;

export class SignIn {
  readonly #authenticate: () => Promise<string>;
  #token: Token | undefined;
  /** The latest Token that resolved with undefined because authentication was disabled. */
  #absentToken: Token | undefined;
  #receivedToken: Token | undefined; // the latest one that has resolved
  #lastMetadata: Metadata;

  constructor(authenticate: () => Promise<string>) {
    this.#authenticate = authenticate;
  }

  /**
   * Runs `call` with the token in its metadata. If the token is rejected, authenticates again and retries once. The
   * retry receives `earlier` if an attempt with the old token may have been applied.
   */
  async withToken<Answer>(
    context: CallContext,
    call: (metadata: Metadata, earlier?: IndeterminateError) => Promise<Answer>,
  ): Promise<Answer> {
    const token = this.current();
    try {
      return await call(await this.metadata(context, token));
    } catch (error) {
      if (!this.discardTokenIfRejected(error, token)) throw error;
      // If a rejection follows an attempt with an unknown outcome, that attempt's error is the rejection's `cause`.
      const earlier = error instanceof RpcError && error.cause instanceof IndeterminateError ? error.cause : undefined;
      // If the new sign-in fails, `earlier` takes precedence: the caller must learn that the write may be applied.
      const metadata = await this.metadata(context).catch((failure: unknown) => Promise.reject(earlier ?? failure));
      return call(metadata, earlier);
    }
  }

  /** Waits for the token, and adds it to the metadata. Adds nothing if authentication is disabled or `signal` aborts. */
  async metadata(context: CallContext, pending = this.current()): Promise<Metadata> {
    const token = await (pending === this.#receivedToken ? pending : waitForToken(context, pending));
    return token === undefined ? context.metadata : { ...context.metadata, token };
  }

  /**
   * Returns whether `error` means that `token` is invalid. If so, discards the cached token, unless another call has
   * already replaced it.
   */
  discardTokenIfRejected(error: unknown, token = this.#token): boolean {
    const name = errorNameOf(error);
    if (name === undefined) return false;
    // If authentication has been enabled since, a call without a token runs as the user in the client certificate. It
    // then fails with "permission-denied" rather than with a token error.
    const wasAbsent = token !== undefined && token === this.#absentToken;
    const needsNewToken = TOKEN_ERRORS.includes(name) || (wasAbsent && name === "permission-denied");
    if (!needsNewToken) return false;
    if (this.#token === token) this.#token = undefined;
    return true;
  }

  /** The metadata with the last token received, for requests that can't wait for a sign-in. */
  get lastMetadata(): Metadata {
    return this.#lastMetadata;
  }

  /** Returns the cached token, or starts to authenticate if there is none. */
  current(): Token {
    if (this.#token !== undefined) return this.#token;
    const token: Token = this.#authenticate().catch((error: unknown) => {
      if (errorNameOf(error) === "auth-not-enabled") {
        this.#absentToken = token;
        return undefined;
      }
      // Don't cache a failure, so that the next call authenticates again.
      if (this.#token === token) this.#token = undefined;
      throw error;
    });
    const remember = (text: string | undefined): void => {
      this.#receivedToken = token;
      this.#lastMetadata = text === undefined ? undefined : { token: text };
    };
    token.then(remember, () => undefined); // the calls that wait for it report the error
    this.#token = token;
    return token;
  }
}

async function waitForToken({ deadline, signal, isBackground }: CallContext, pending: Token): Token {
  const received = pending.then((text) => ({ text }));
  do {
    const token = await within(received, { timeMs: deadline.timeMs, signals: [signal], isBackground });
    if (token !== undefined) deadline.restart(performance.now());
    if (token !== undefined || signal?.aborted) return token?.text;
  } while (performance.now() < deadline.timeMs);
  throw new UnsentError("unavailable", LOGIN_TIMEOUT);
}
