// HTTP on the peer port: for members that want to join, and for the cluster page of another member.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { freshBytes } from "../../db/adapters/index.ts";
import { CLUSTER_VERSION, createHttpServer, ETCD_VERSION } from "../../db/api/index.ts";
import {
  credentials,
  credentialsIn,
  MEMBERS_PATH,
  type PeerAccess,
  type RemoteMember,
  remoteMemberText,
} from "../bootstrap/index.ts";

const NO_SECRET = "it doesn't know the secret of the members: set --peer-secret-file there";
const OTHER_SECRET = "its --peer-secret-file has another secret";

/** Returns headers by which the caller recognizes this member. */
type Proof = (body: string) => OutgoingHttpHeaders;

/**
 * Serves HTTP connections to the peer port. `self` is what the member reports about itself; undefined: it is still starting. If the members share a
 * secret, callers must prove that they know it.
 */
export function servePeerHttp(self: () => RemoteMember | undefined, options: GuardOptions): (socket: Socket) => void {
  const guard = new Guard(options);
  const server = createHttpServer((request, response) => {
    const admitted = guard.admit(request);
    if (typeof admitted === "function") answer({ self, ...options }, request, { response, proof: admitted });
    else response.writeHead(401, admitted).end("the members share a secret: set --peer-secret-file\n");
  });
  return (socket) => server.emit("connection", socket);
}

export interface GuardOptions {
  readonly secret: PeerAccess["secret"];
  readonly refused: (address: string, reason: string) => void;
  /** Answers a request of another member's cluster page, as JSON; undefined: the path is unknown, or this member is still starting. */
  readonly answerGet: (url: URL) => Promise<string> | string | undefined;
  /** Executes another member's POST, and returns the answer as JSON; undefined as above. */
  readonly answerPost: (url: URL) => string | undefined;
}

/** The server side of bootstrap/peer-question.ts. */
class Guard {
  readonly #options: GuardOptions;
  /** Random bytes that the next proof on a connection must cover. */
  readonly #random = new WeakMap<Socket, Buffer>();

  constructor(options: GuardOptions) {
    this.#options = options;
  }

  /** Admits the caller, or returns headers that ask for a proof. */
  admit({ headers, socket }: IncomingMessage): Proof | OutgoingHttpHeaders {
    const secret = this.#options.secret();
    if (secret === undefined) return () => ({});
    const [theirs, proof] = credentialsIn(headers.authorization);
    const own = this.#random.get(socket);
    this.#random.delete(socket);
    if (theirs !== undefined && proof !== undefined && own !== undefined) {
      const parts = [theirs, own];
      if (secret.isProven(proof, { role: "asking", parts }))
        return (body) => {
          const answering = secret.prove({ role: "answering", parts: [...parts, Buffer.from(body)] });
          return { "authentication-info": credentials(answering) };
        };
    }
    const wantsToProve = theirs !== undefined && proof === undefined;
    if (!secret.isRequired && !wantsToProve) return () => ({});
    if (!wantsToProve)
      this.#options.refused(socket.remoteAddress ?? "", theirs === undefined ? NO_SECRET : OTHER_SECRET);
    const random = freshBytes();
    this.#random.set(socket, random);
    return { "www-authenticate": credentials(random) };
  }
}

function answer(
  {
    self,
    answerGet,
    answerPost,
  }: { readonly self: () => RemoteMember | undefined } & Pick<GuardOptions, "answerGet" | "answerPost">,
  { method, url, headers }: IncomingMessage,
  { response, proof }: { readonly response: ServerResponse; readonly proof: Proof },
): void {
  if (headers.origin !== undefined) {
    response.writeHead(403).end("not for web pages\n");
    return;
  }
  const known = self();
  const asked = URL.parse(url ?? "", "http://member");
  const forMembers = asked && (method === "POST" ? answerPost(asked) : answerGet(asked));
  const json = (body: string): unknown =>
    response.writeHead(200, { "content-type": "application/json", connection: "close", ...proof(body) }).end(body);
  if (url === MEMBERS_PATH && known === undefined) response.writeHead(503).end("this member is starting; retry\n");
  else if (url === MEMBERS_PATH && known !== undefined) json(remoteMemberText(known));
  else if (forMembers instanceof Promise) void forMembers.then(json);
  else if (forMembers) json(forMembers);
  else if (url === "/version") json(JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: CLUSTER_VERSION }));
  else response.writeHead(404).end("404 page not found\n");
}
