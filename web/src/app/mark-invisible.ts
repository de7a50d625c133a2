/**
 * Replaces bidirectional controls and other invisible characters in everything that the page shows, before it is painted.
 * This works on the document and not on responses, so that links, filters and copied configurations keep the exact text.
 */
import { markInvisible } from "../../../src/domain/text/unshown.ts";

const SHOWN_ATTRIBUTES = ["title", "aria-label", "placeholder"];

function mark(node: Node): void {
  const text = node.nodeValue ?? "";
  const marked = markInvisible(text);
  // The text of a textarea is the value that its form sends.
  if (marked !== text && node.parentNode?.nodeName !== "TEXTAREA") node.nodeValue = marked;
}

function markOwn(node: Node): void {
  if (!(node instanceof Element)) return mark(node);
  for (const name of SHOWN_ATTRIBUTES) {
    const attribute = node.getAttributeNode(name);
    if (attribute !== null) mark(attribute);
  }
}

function markTree(node: Node): void {
  markOwn(node);
  for (let child = node.firstChild; child !== null; child = child.nextSibling) markTree(child);
}

export function markInvisibleText(): void {
  new MutationObserver((changes) => {
    for (const { target, addedNodes } of changes) {
      markOwn(target);
      for (const node of addedNodes) markTree(node);
    }
  }).observe(document, { subtree: true, childList: true, characterData: true, attributeFilter: SHOWN_ATTRIBUTES });
}
