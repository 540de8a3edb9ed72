// Envelope: the JSON-RPC object around a call and its result: parsing and printing.
//
// A member that appears twice is an error: otherwise one part of the program might check the first and
// another use the second. Unknown members are ignored.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.hpp"
#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

struct Envelope {
  std::optional<Value> jsonrpc, method, params, id, target, timeout_ms;
  std::string id_text;  ///< the id as it was written, when it is a number that a Value cannot hold exactly

  [[nodiscard]] bool is_2_0() const { return jsonrpc.has_value(); }
};

/// Parses an envelope; an empty text is an empty object. parse_error for invalid JSON, invalid_request for a
/// repeated member.
[[nodiscard]] Result<Envelope> read_envelope(std::string_view body, const json::Limits& limits);
/// Parses a batch. An item that is valid JSON but no valid request gives an error of its own. The whole batch
/// fails when the text is not valid JSON, not an array, empty, or has more than `max_requests` items.
[[nodiscard]] Result<std::vector<Result<Envelope>>> read_batch(std::string_view array,
                                                               std::size_t max_requests,
                                                               const json::Limits& limits);

/// Checks the types: `jsonrpc` is "2.0" or absent, `id` is a string (up to 256 bytes), a number or null,
/// `params` an object or an array, `target` a string, `timeout_ms` 1 to 600000.
[[nodiscard]] Result<void> check_envelope(const Envelope& envelope);

/// invalid_request when `method` names another method than the path. For system/ping these are accepted:
/// "ping", "system/ping" and "system.ping".
[[nodiscard]] Result<void> check_method_agrees(const Envelope& envelope, const MethodPath& path);

enum class EnvelopeShape {
  plain,  ///< the default: {"result", "error", "id"}, always with all three members
  v2      ///< JSON-RPC 2.0, if the request is: either "result" or "error"
};

/// The `id` of a response: that of the request, unchanged however many digits it has.
struct EnvelopeId {
  Value value;
  std::string text;  ///< when not empty, printed instead of `value`

  [[nodiscard]] static EnvelopeId of(const Envelope& envelope) {
    return {envelope.id ? *envelope.id : Value(), envelope.id_text};
  }
};

void write_result(EnvelopeShape shape, const Value& result, const EnvelopeId& id, std::string_view extra,
                  std::string& out);
void write_error(EnvelopeShape shape, const Value& error, const EnvelopeId& id, std::string& out);

}  // namespace p2p
