// Reader: parses one JSON text with Boost.JSON's parser, which tells where an invalid one goes wrong; used by json.cpp
// only, for texts that the Index declines.
//
// Values and keys are pushed on two flat stacks; the end of an array or object moves its elements into a
// vector of exactly the right size.
#pragma once

#include <memory>
#include <string_view>

#include "base/json/json.hpp"

namespace p2p::json {

class Reader {
 public:
  /// How the outermost object is returned: as one Value, or member by member.
  enum class Top { whole, members };

  Reader();
  ~Reader();
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  [[nodiscard]] Result<void> read(std::string_view text, const Limits& limits, Top top);

  /// The document, after `read` with Top::whole.
  [[nodiscard]] Value take_document();
  /// Passes on the members, after `read` with Top::members. invalid_request when the document is not an
  /// object.
  [[nodiscard]] Result<void> move_members_to(Members& members);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p::json
