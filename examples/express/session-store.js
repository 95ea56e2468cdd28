// A store for express-session: `session({ store: sessionStore(client), ... })`.
import session from "express-session";

/** A session expires with its cookie. If that has no `maxAge`, it expires after `idleSeconds` without a request. */
export function sessionStore(client, { prefix = "sessions/", idleSeconds = 86_400 } = {}) {
  const secondsUntil = (time) => Math.max(1, (new Date(time) - Date.now()) / 1000); // a TTL of 0 would never end
  const ttlOf = ({ cookie }) => ({ ttlSeconds: cookie.expires ? secondsUntil(cookie.expires) : idleSeconds });
  const read = async (id) => (await client.getKey(prefix + id))?.json();
  const unchanged = (kv) => kv?.value;
  const reply = (call, done = () => {}) => call.then((result) => done(null, result), done);
  return Object.assign(new session.Store(), {
    get: (id, done) => reply(read(id), done),
    set: (id, data, done) => reply(client.put(prefix + id, JSON.stringify(data), ttlOf(data)), done),
    // It keeps the stored value, so a slow request can't undo a logout or another request's change.
    touch: (id, data, done) => reply(client.update(prefix + id, unchanged, ttlOf(data)), done),
    destroy: (id, done) => reply(client.delete(prefix + id), done),
  });
}
