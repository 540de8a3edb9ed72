export declare function check_options(subject: string, options: unknown, known: readonly string[]): void;
