"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.BaseService = void 0;
exports.members_of = members_of;
// BaseService: the base class of services. A service may use any of its names for a field or method of its own.
const scope_1 = require("./scope");
const NAMES = [
    'config',
    'proxy',
    'logger',
    'cache',
    'node',
    'node_id',
    'service_name',
    'generation',
    'data_dir',
    'counter',
    'gauge',
    'every',
    'spawn',
    'sleep',
];
function members_of(service, wanted) {
    const members = scope_1.shared.members.get(service);
    if (members)
        return members;
    throw new TypeError(`${wanted}: this object is not a running service; use \`this\` of a service on a node or in the test kit`);
}
exports.BaseService = class BaseService {
    constructor() {
        if (scope_1.shared.constructing)
            scope_1.shared.members.set(this, scope_1.shared.constructing);
    }
};
for (const name of NAMES) {
    Object.defineProperty(exports.BaseService.prototype, name, {
        configurable: true,
        get() {
            return members_of(this, name)[name];
        },
        set(value) {
            Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
        },
    });
}
