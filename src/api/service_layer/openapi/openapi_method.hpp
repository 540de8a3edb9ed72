// Methods of services as operations of OpenAPI: POST /rpc/{service}/{method} spelled out for one method.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

/// Appends the operation of a method. `method` is its document as of GET /methods/{service}/{method}, `id` the
/// operationId. As text, since there may be thousands: to put each together as a Value takes ten times as long.
void write_method(const Value& method, std::string_view id, std::string& out);

}  // namespace p2p
