/** The API's error codes that can occur in services; GET /errors/{name} explains each. */
export declare const Errc: {
    readonly invalid_request: -32600;
    readonly method_not_found: -32601;
    readonly invalid_params: -32602;
    readonly internal: -32603;
    readonly method_failed: -32000;
    readonly unauthenticated: -32001;
    readonly forbidden: -32002;
    readonly node_not_found: -32003;
    readonly node_unreachable: -32004;
    readonly timeout: -32005;
    readonly overloaded: -32006;
    readonly draining: -32007;
    readonly conflict: -32008;
    readonly too_large: -32009;
    readonly cancelled: -32010;
    readonly unavailable: -32011;
    readonly rate_limited: -32012;
    readonly audit_unavailable: -32013;
    readonly not_found: 0;
};
export interface ErrorDocument {
    code: number;
    message: string;
    data?: Record<string, unknown> | undefined;
}
export declare class RpcError extends Error {
    readonly code: number;
    readonly data?: Record<string, unknown> | undefined;
    name: string;
    /** Of a failed call through the proxy: "stock.reserve". */
    readonly method?: string;
    /** The node on which that call has failed, or its `target` if no other node has responded. */
    readonly node?: string;
    /** `message` is for people; `data` is for programs, with members such as `reason`, `errors` or `retry_after`. */
    constructor(code: number, message: string, data?: Record<string, unknown> | undefined);
    static read(error: ErrorDocument): RpcError;
    toJSON(): ErrorDocument;
}
