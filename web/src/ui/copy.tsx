/** Copies a text, and says so where the button is. */
import { useState } from "react";

/** `what` is what is copied, for the button's name: "Copy error". */
export function Copy({ what, text }: { what: string; text: string }) {
  const [said, setSaid] = useState("");
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setSaid("Copied");
    } catch {
      setSaid("This browser does not let pages copy here"); // plain http, or a person said no
    }
    setTimeout(() => setSaid(""), 3_000);
  };
  return (
    <span>
      <button type="button" className="quiet" onClick={() => void copy()}>
        Copy {what}
      </button>{" "}
      <span role="status" className="muted">
        {said}
      </span>
    </span>
  );
}
