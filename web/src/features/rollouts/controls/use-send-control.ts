/** Sends one control. Each opened dialog has one idempotency key, so sending again never applies it twice. */
import { useEffect, useRef, useState } from "react";
import { newIdempotencyKey, problemOf, sendControl } from "../../../api/api.ts";
import type { ControlName } from "../../../api/api-types.ts";
import { failureText } from "../../../api/failure-text.ts";
import { serverNow } from "../../../app/clock.ts";
import { recordResult } from "./control-results.tsx";
import { answerText, CONTROL_LABELS } from "./control-text.ts";

type Request = {
  fleet: string;
  n: number;
  name: ControlName;
  wave: string | undefined;
  acceptLoss: string[];
  reapply: boolean;
};
type Sender = {
  /** Set while a request has no answer. */
  sentAt: number | undefined;
  error: string;
  canRetry: boolean;
  setError: (text: string) => void;
  send: (reason: string) => Promise<void>;
};

export function useSendControl({ wave, acceptLoss, reapply, ...control }: Request, onAccepted: () => void): Sender {
  const { fleet, n, name } = control;
  const [idempotencyKey] = useState(newIdempotencyKey);
  const [sentAt, setSentAt] = useState<number>();
  const [error, setError] = useState("");
  const [canRetry, setCanRetry] = useState(false);
  const isOpen = useRef(true);
  const isWaiting = useRef(false);
  useEffect(() => {
    isOpen.current = true;
    return () => {
      isOpen.current = false;
      if (isWaiting.current) recordResult({ fleet, n }, name, "sent, but not answered yet");
    };
  }, [fleet, n, name]);
  const send = async (reason: string): Promise<void> => {
    setSentAt(serverNow());
    setError("");
    isWaiting.current = true;
    try {
      const body = {
        ...(reason !== "" && { reason }),
        ...(wave !== undefined && { wave }),
        ...(acceptLoss.length > 0 && { acceptLoss }),
        ...(reapply && { reapply }),
      };
      const answer = await sendControl(control, body, idempotencyKey);
      isWaiting.current = false;
      recordResult(control, name, answerText(answer.status, answer.body), true);
      if (isOpen.current) onAccepted();
    } catch (cause) {
      isWaiting.current = false;
      const failure = failureText(CONTROL_LABELS[name], problemOf(cause));
      setCanRetry(failure.canRetry);
      setError(failure.text);
      if (!isOpen.current) recordResult(control, name, failure.text);
    } finally {
      setSentAt(undefined);
    }
  };
  return { sentAt, error, canRetry, setError, send };
}
