// Keyboard focus: a long list is one tab stop, and the focus survives the removal of its element.
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/** The properties for an element whose buttons form one tab stop. The arrow keys, Home and End move between them. */
export function useButtonList<List extends HTMLElement>(leaveAtTop?: () => void) {
  const ref = useRef<List>(null);
  const lastFocused = useRef<EventTarget | null>(null);
  const buttons = (): HTMLButtonElement[] => [...(ref.current?.querySelectorAll("button") ?? [])];
  const updateTabStop = (): void => {
    const all = buttons();
    const stop = all.find((button) => button === lastFocused.current) ?? all[0];
    for (const button of all) {
      const tabIndex = button === stop ? 0 : -1;
      if (button.tabIndex !== tabIndex) button.tabIndex = tabIndex;
    }
  };
  useLayoutEffect(updateTabStop);
  const focusedIndex = buttons().indexOf(document.activeElement as HTMLButtonElement);
  useFocusFallback(ref, () => buttons()[focusedIndex] ?? buttons().at(-1));
  const onFocusIn = ({ target }: FocusEvent): void => {
    lastFocused.current = target;
    updateTabStop();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const all = buttons();
    const from = all.indexOf(event.target as HTMLButtonElement);
    const to = { ArrowDown: from + 1, ArrowUp: from - 1, Home: 0, End: all.length - 1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    if (to < 0) leaveAtTop?.();
    else all[to]?.focus();
  };
  return { ref, onFocusIn, onKeyDown };
}

/** If a render removes the focused element from `container`, the focus moves to `fallback`. */
export function useFocusFallback(
  container: RefObject<HTMLElement | null>,
  fallback: () => HTMLElement | null | undefined,
): void {
  const hadFocus = container.current?.contains(document.activeElement) === true;
  useLayoutEffect(() => {
    if (hadFocus && document.activeElement === document.body) fallback()?.focus();
  });
}
