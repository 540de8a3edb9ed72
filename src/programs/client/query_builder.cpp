#include "client/query_builder.hpp"

namespace p2p {

QueryBuilder& QueryBuilder::add(std::string_view name, std::string_view value) {
  text_ += any_ ? '&' : '?';
  any_ = true;
  text_.append(name).append("=").append(percent_encoded(value));
  return *this;
}

}  // namespace p2p
