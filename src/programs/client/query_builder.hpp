// Builds request targets with percent-encoded query parameters.
#pragma once

#include <string>
#include <string_view>

#include "base/text/percent_encoding.hpp"

namespace p2p {

/// Builds "/nodes?role=worker&node=web-%2A".
class QueryBuilder {
 public:
  explicit QueryBuilder(std::string path) : text_(std::move(path)) {}
  QueryBuilder& add(std::string_view name, std::string_view value);
  [[nodiscard]] const std::string& text() const noexcept { return text_; }

 private:
  std::string text_;
  bool any_ = false;
};

}  // namespace p2p
