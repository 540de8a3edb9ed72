/** Types of p2p.js, for pages of services that are written in TypeScript. */

interface P2PError extends Error {
  /** The name of the error, as in the HTTP API: "invalid_params", "forbidden", "timeout". */
  code: string | number;
  /** More of the same error: `hint`, `errors`, `data`. */
  [member: string]: unknown;
}

interface P2POptions {
  /** Returns integers beyond Number.MAX_SAFE_INTEGER as bigints, instead of rounding them. */
  bigint?: boolean;
}

declare const p2p: {
  /** Calls a method of the page's own service, "service.method". Rejects with a P2PError. */
  call<Result = unknown>(method: string, params?: Record<string, unknown>, options?: P2POptions): Promise<Result>;
};
