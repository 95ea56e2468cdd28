// Sign-in with a password, and the cached token.
//
// Members refuse a token after authentication was turned on or off, or the cluster was restored. The client then signs
// in again and retries the call, which is safe: a refused attempt wasn't applied. An earlier attempt of an idempotent
// write may have been, and the retry must know that.
import { RpcError } from "../../protocol/etcd/index.ts";
import { type ErrorName, errorNameOf } from "../error-names.ts";
import { IndeterminateError } from "../errors.ts";
import { within } from "../within.ts";

/** A user of the cluster (`keelson user`). */
export interface Credentials {
  readonly user: string;
  readonly password: string;
}

/** The outcome of one sign-in. Resolves with undefined if authentication is off. */
export type Token = Promise<string | undefined>;

type Metadata = Readonly<Record<string, string>> | undefined;

interface CallContext {
  readonly metadata?: Metadata;
  /** Ends this call's wait for the token. The call then rejects as cancelled, before anything is sent. */
  readonly signal?: AbortSignal | undefined;
}

/** The errors of a call without a valid token. */
const TOKEN_REFUSALS: readonly ErrorName[] = ["invalid-token", "old-auth-revision", "empty-user"];

export class SignIn {
  readonly #authenticate: () => Promise<string>;
  #token: Token | undefined;
  /** The last sign-in that found authentication off. */
  #absentToken: Token | undefined;
  #lastMetadata: Metadata;

  constructor(authenticate: () => Promise<string>) {
    this.#authenticate = authenticate;
  }

  /** Makes a call with a token in its metadata. `earlier`: an attempt with the refused token may have been applied. */
  async withToken<Answer>(
    context: CallContext,
    call: (metadata: Metadata, earlier?: IndeterminateError) => Promise<Answer>,
  ): Promise<Answer> {
    const token = this.current();
    try {
      return await call(await addToken(context, token));
    } catch (error) {
      if (!this.refuses(error, token)) throw error;
      const earlier = error instanceof RpcError && error.cause instanceof IndeterminateError ? error.cause : undefined;
      const metadata = await this.metadata(context).catch((failure: unknown) => Promise.reject(earlier ?? failure));
      return call(metadata, earlier);
    }
  }

  /** The metadata with a token, for a stream. */
  metadata(context: CallContext): Promise<Metadata> {
    return addToken(context, this.current());
  }

  /**
   * Whether the error says that `token` is invalid. If so, it is dropped, unless another call has replaced it already.
   */
  refuses(error: unknown, token = this.#token): boolean {
    const name = errorNameOf(error);
    if (name === undefined) return false;
    // A call without a token is denied if the client's certificate stands for a user instead.
    const wasAbsent = token !== undefined && token === this.#absentToken;
    if (!TOKEN_REFUSALS.includes(name) && !(wasAbsent && name === "permission-denied")) return false;
    if (this.#token === token) this.#token = undefined;
    return true;
  }

  /** The metadata with the last token received, for requests that can't wait for a sign-in. */
  get lastMetadata(): Metadata {
    return this.#lastMetadata;
  }

  /** The token of calls that begin now. Signs in if there is none. */
  current(): Token {
    if (this.#token !== undefined) return this.#token;
    const token: Token = this.#authenticate().catch((error: unknown) => {
      if (errorNameOf(error) === "auth-not-enabled") {
        this.#absentToken = token;
        return undefined;
      }
      if (this.#token === token) this.#token = undefined;
      throw error;
    });
    const remember = (text: string | undefined): void => {
      this.#lastMetadata = text === undefined ? undefined : { token: text };
    };
    token.then(remember, () => undefined); // the calls that wait for it report the error
    this.#token = token;
    return token;
  }
}

async function addToken({ metadata, signal }: CallContext, pending: Token): Promise<Metadata> {
  const token = await (signal ? within(pending, { timeMs: Number.POSITIVE_INFINITY, signals: [signal] }) : pending);
  return token === undefined ? metadata : { ...metadata, token };
}
