// The codec of a field (model/documents/coded_field.hpp) that holds a key of 32 bytes.
#pragma once

#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

struct Base64Key {
  using Type = std::string;
  static constexpr const char* schema = R"({"type": "string"})";

  static Result<std::string> read(const Value& given, std::string_view member) {
    auto bytes = given.is_string() ? from_base64url(given.as_string()) : std::nullopt;
    if (bytes && bytes->size() == 32) return *std::move(bytes);
    return fail(Errc::invalid_params, std::string(member) + ": expected 32 bytes in base64url");
  }
  static Value write(const std::string& key) { return base64url(key); }
};

}  // namespace p2p
