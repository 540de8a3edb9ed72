export declare class CheckHistory {
    private readonly warn;
    private results;
    constructor(warn: (text: string) => void);
    add(result: unknown): void;
}
