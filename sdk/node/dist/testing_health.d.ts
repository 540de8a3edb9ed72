export type Health = 'healthy' | 'warning' | 'unhealthy';
export declare function verdict_of_check(result: unknown): Health;
export declare class CheckHistory {
    private readonly warn;
    private results;
    constructor(warn: (text: string) => void);
    add(result: unknown): void;
}
