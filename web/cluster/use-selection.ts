// The selected key. It is kept in the URL fragment, so that links and the Back button work.
import { useEffect, useState } from "preact/hooks";
import type { Bytes } from "./bytes.ts";

export function useSelection(): [Bytes | undefined, (key: Bytes | undefined) => void] {
  const read = (): Bytes | undefined => {
    const text = new URLSearchParams(location.hash.slice(1)).get("key");
    try {
      return text === null ? undefined : atob(text);
    } catch {
      return undefined;
    }
  };
  const [selected, setSelected] = useState(read);
  useEffect(() => {
    const onHashChange = (): void => setSelected(read());
    addEventListener("hashchange", onHashChange);
    return () => removeEventListener("hashchange", onHashChange);
  }, []);
  const select = (key: Bytes | undefined): void => {
    if (key !== read())
      history.pushState(undefined, "", key === undefined ? "#" : `#${new URLSearchParams({ key: btoa(key) })}`);
    setSelected(key);
  };
  return [selected, select];
}
