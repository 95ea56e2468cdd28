// Calls to the JSON gateway.

/**
 * Posts `request` to a route such as "kv/range". Resolves with the body of the response, which may describe an error.
 */
export async function postToGateway(
  { clientUrl }: { readonly clientUrl: string },
  route: string,
  request: object,
  headers: Readonly<Record<string, string>> = {},
): Promise<string> {
  const response = await fetch(`${clientUrl}/v3/${route}`, { method: "POST", headers, body: JSON.stringify(request) });
  return response.text();
}
