// A store for express-session: `session({ store: sessionStore(client), ... })`.
import session from "express-session";

/** Smaller differences between lifetimes are ignored. express-session's `originalMaxAge` drifts by milliseconds. */
const TOLERANCE_MS = 1000;

/** A session expires after its cookie's `maxAge` without a request, or after `idleSeconds` if there is no `maxAge`. */
export function sessionStore(client, { prefix = "sessions/", idleSeconds = 86_400 } = {}) {
  const writes = new OrderedWrites();
  const touches = new Map();
  const known = new StoredSessions();

  /** Prefers `originalMaxAge`, because `expires` is outdated when a handler calls `session.save()`. */
  function deadlineOf({ cookie }, now = Date.now()) {
    if (cookie?.expires) return now + (cookie.originalMaxAge ?? new Date(cookie.expires) - now);
    return now + 1000 * idleSeconds;
  }

  async function get(id) {
    // A browser follows a redirect as soon as it has the headers, which express-session sends before it saves.
    await writes.settled(id);
    const data = decode((await client.getKey(prefix + id))?.text)?.data;
    // express-session passes this property on to `touch`, and doesn't send it to the browser.
    if (data?.cookie.originalMaxAge !== undefined) data.cookie.loadedMaxAge = data.cookie.originalMaxAge;
    return data && known.add(id, data);
  }

  async function set(id, data) {
    const deadline = deadlineOf(data);
    const value = encode(data, deadline);
    await writes.add(id, async () => {
      // A session that has been stored must still exist, or a slow request would undo a logout.
      if (known.has(id, data)) await client.update(prefix + id, (kv) => kv && value, ttlUntil(deadline));
      else await client.put(prefix + id, value, ttlUntil(deadline));
      // The request that created the session may save it again, after the browser has its cookie.
      if (data instanceof session.Session) known.add(id, data);
    });
  }

  /** Parallel requests share one extension, so that they don't conflict with each other. */
  function touch(id, data) {
    const key = `${data.cookie?.originalMaxAge} ${data.cookie?.loadedMaxAge} ${id}`;
    const extension = touches.get(key) ?? extend(id, data).finally(() => touches.delete(key));
    touches.set(key, extension);
    return extension;
  }

  /** Keeps the stored data, so a slow request can't undo a logout or another request's change. */
  async function extend(id, data) {
    await writes.settled(id);
    const now = Date.now();
    let attempts = 0;
    await client.transaction(async (tx) => {
      attempts++;
      const stored = decode(await tx.getText(prefix + id));
      if (stored === undefined) return;
      const current = wasMaxAgeReplaced(data.cookie, stored.data.cookie) ? stored.data : data;
      const deadline = Math.max(deadlineOf(current, now), stored.deadline ?? 0);
      // After a conflict, the other request has usually extended the session far enough.
      if (attempts > 1 && deadline - stored.deadline < TOLERANCE_MS) return;
      tx.put(prefix + id, encode(stored.data, deadline), ttlUntil(deadline));
    });
  }

  /** Repeats a deletion whose outcome is unknown, because many logout handlers ignore the error. */
  function destroy(id) {
    const send = () => client.delete(prefix + id);
    const repeat = async (error) => {
      if (error.name !== "IndeterminateError") throw error;
      await send().catch(() => Promise.reject(error));
    };
    return writes.add(id, () => send().catch(repeat), { isDeletion: true });
  }

  const reply = (call, done = () => {}) => call.then((result) => done(null, result), done);
  return Object.assign(new session.Store(), {
    get: (id, done) => reply(get(id), done),
    set: (id, data, done) => reply(set(id, data), done),
    touch: (id, data, done) => reply(touch(id, data), done),
    destroy: (id, done) => reply(destroy(id), done),
    // express-session calls this to copy the result of `get` into `request.session`.
    createSession(request, data) {
      return known.add(request.sessionID, session.Store.prototype.createSession.call(this, request, data));
    },
  });
}

/** Whether a different `maxAge` was saved after the request loaded its session. */
function wasMaxAgeReplaced(cookie, storedCookie) {
  if (cookie?.loadedMaxAge === undefined) return false;
  return Math.abs((cookie.loadedMaxAge ?? 0) - (storedCookie.originalMaxAge ?? 0)) >= TOLERANCE_MS;
}

function ttlUntil(deadline) {
  return { ttlSeconds: Math.max(1, (deadline - Date.now()) / 1000) }; // a TTL must be positive
}

/** Stores the deadline (milliseconds since the epoch) in the cookie, where it can't collide with application data. */
function encode(data, deadline) {
  const cookie = data.cookie?.toJSON?.() ?? data.cookie;
  return JSON.stringify({ ...data, cookie: { ...cookie, loadedMaxAge: undefined, deadline } });
}

/** Returns undefined for a missing or expired session. The TTL isn't enough: keys don't expire on a full disk. */
function decode(text) {
  if (text === undefined) return undefined;
  const data = JSON.parse(text);
  const { deadline, ...cookie } = data.cookie ?? {};
  const expires = deadline ?? cookie.expires;
  if (expires && new Date(expires) <= Date.now()) return undefined;
  // `touch` extends only the deadline, and express-session computes `maxAge` from `expires`.
  if (cookie.expires) cookie.expires = new Date(expires).toISOString();
  return { data: { ...data, cookie }, deadline };
}

/**
 * Remembers which session objects have been loaded or saved, and under which ID. A shallow copy is recognized by its
 * cookie. The ID matters because a login may copy the old cookie into a regenerated session, which is new.
 */
class StoredSessions {
  #ids = new WeakMap();

  add(id, data) {
    this.#ids.set(data, id);
    if (data.cookie) this.#ids.set(data.cookie, id);
    return data;
  }

  has(id, data) {
    return this.#ids.get(data) === id || this.#ids.get(data.cookie) === id;
  }
}

/** Sends the writes of each session one at a time, because concurrent calls of a client have no order. */
class OrderedWrites {
  #latest = new Map();

  /** Resolves when the writes that were added so far have succeeded or failed. */
  settled(id) {
    return Promise.allSettled([this.#latest.get(id)?.result]);
  }

  /** Each write replaces the whole session, so it also replaces a waiting write, unless that is a deletion. */
  add(id, send, { isDeletion = false } = {}) {
    const latest = this.#latest.get(id);
    if (latest?.isWaiting && !latest.isDeletion) {
      Object.assign(latest, { send, isDeletion });
      return latest.result;
    }
    const write = { send, isDeletion, isWaiting: true };
    write.result = this.settled(id).then(() => this.#send(id, write));
    this.#latest.set(id, write);
    return write.result;
  }

  async #send(id, write) {
    write.isWaiting = false;
    try {
      await write.send();
    } finally {
      if (this.#latest.get(id) === write) this.#latest.delete(id);
    }
  }
}
