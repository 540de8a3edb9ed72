"use strict";
var __createBinding = (this && this.__createBinding) || (Object.create ? (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    var desc = Object.getOwnPropertyDescriptor(m, k);
    if (!desc || ("get" in desc ? !m.__esModule : desc.writable || desc.configurable)) {
      desc = { enumerable: true, get: function() { return m[k]; } };
    }
    Object.defineProperty(o, k2, desc);
}) : (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    o[k2] = m[k];
}));
var __setModuleDefault = (this && this.__setModuleDefault) || (Object.create ? (function(o, v) {
    Object.defineProperty(o, "default", { enumerable: true, value: v });
}) : function(o, v) {
    o["default"] = v;
});
var __importStar = (this && this.__importStar) || (function () {
    var ownKeys = function(o) {
        ownKeys = Object.getOwnPropertyNames || function (o) {
            var ar = [];
            for (var k in o) if (Object.prototype.hasOwnProperty.call(o, k)) ar[ar.length] = k;
            return ar;
        };
        return ownKeys(o);
    };
    return function (mod) {
        if (mod && mod.__esModule) return mod;
        var result = {};
        if (mod != null) for (var k = ownKeys(mod), i = 0; i < k.length; i++) if (k[i] !== "default") __createBinding(result, mod, k[i]);
        __setModuleDefault(result, mod);
        return result;
    };
})();
Object.defineProperty(exports, "__esModule", { value: true });
exports.context = exports.takes = exports.RpcError = exports.Errc = exports.cluster = exports.BaseService = void 0;
// The SDK for services of p2p_admin in JavaScript and TypeScript; see docs/reference/node-sdk.md.
var base_service_1 = require("./base_service");
Object.defineProperty(exports, "BaseService", { enumerable: true, get: function () { return base_service_1.BaseService; } });
exports.cluster = __importStar(require("./cluster"));
var errors_1 = require("./errors");
Object.defineProperty(exports, "Errc", { enumerable: true, get: function () { return errors_1.Errc; } });
Object.defineProperty(exports, "RpcError", { enumerable: true, get: function () { return errors_1.RpcError; } });
var schema_1 = require("./schema");
Object.defineProperty(exports, "takes", { enumerable: true, get: function () { return schema_1.takes; } });
var scope_1 = require("./scope");
Object.defineProperty(exports, "context", { enumerable: true, get: function () { return scope_1.context; } });
