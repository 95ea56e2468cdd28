// An app with both stores of examples/express. It is JavaScript, because Express has no types of its own.
import express from "express";
import { rateLimit } from "express-rate-limit";
import session from "express-session";
import { rateLimitStore } from "../../examples/express/rate-limit-store.js";
import { sessionStore } from "../../examples/express/session-store.js";

/** `/slow` waits for `pause()` after it has read the session. */
export function createApp(client, { limits = {}, cookie = {}, pause = async (_id) => {} } = {}) {
  const limiter = rateLimit({ store: rateLimitStore(client), keyGenerator: () => "ada", limit: 3, ...limits });
  const app = express().set("env", "test");
  app.get("/limited/:status", limiter, (request, response) => response.sendStatus(Number(request.params.status)));
  app.get("/reset", (_, response) => limiter.resetKey("ada").then(() => response.end()));
  app.use(session({ store: sessionStore(client), secret: "test", resave: false, saveUninitialized: false, cookie }));
  app.get("/login", (request, response) => response.send(Object.assign(request.session, { user: "ada" }).user));
  app.get("/user", (request, response) => response.send(request.session.user ?? "none"));
  app.get("/slow", (_, response) => pause().then(() => response.end()));
  app.get("/slow-change", async (request, response) => {
    await pause();
    request.session.views = 1;
    response.end();
  });
  app.get("/slow-login", (request, response) => {
    request.session.user = "ada";
    request.session.save(async () => {
      await pause(request.sessionID);
      request.session.views = 1;
      response.end();
    });
  });
  // As login libraries do, this copies the old session, including its cookie.
  app.get("/regenerate", (request, response) => {
    const old = request.session;
    old.regenerate(() => response.send(Object.assign(request.session, old).user));
  });
  app.get("/logout", (request, response) => request.session.destroy(() => response.end()));
  app.get("/logout-unawaited", (request, response) => request.session.destroy() && response.end());
  app.get("/login-redirect", (request, response) => {
    request.session.user = "ada";
    response.redirect("/user");
  });
  app.get("/logout-redirect", (request, response) => request.session.destroy() && response.redirect("/user"));
  return app;
}

/** The session store, with methods that return promises. */
export function promisedSessions(client) {
  const { get, set, touch, destroy } = sessionStore(client, { idleSeconds: 100 });
  const promised =
    (method) =>
    (...args) =>
      new Promise((resolve, reject) => method(...args, (error, result) => (error ? reject(error) : resolve(result))));
  return { get: promised(get), set: promised(set), touch: promised(touch), destroy: promised(destroy) };
}

export function hitCounter(client) {
  const store = rateLimitStore(client);
  store.init({ windowMs: 60_000 });
  return store;
}
