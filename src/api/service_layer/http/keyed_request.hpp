// Runs a request that has an Idempotency-Key, at most once. The node first looks among its own keys (Idempotency), and then claims
// the key for the cluster (KeyClaims). The response is sent once it is recorded there, so that a client who has seen it gets the
// same from every node.
//
// Threads: the main loop.
#pragma once

#include "service_layer/api_context.hpp"

namespace p2p {

class KeyClaims;

/// For an authorised request of a route that accepts keys. Without `claims`, keys stay with this node.
void run_keyed_request(ApiContext& api, KeyClaims* claims, const Request& request, HttpExchange& exchange);

}  // namespace p2p
