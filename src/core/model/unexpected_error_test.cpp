#include "model/unexpected_error.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(UnexpectedError, only_a_marked_failure_is_unexpected) {
  EXPECT_FALSE(is_unexpected({Errc::method_failed, "declined", Value{{"type", "card"}}}));
  EXPECT_TRUE(is_unexpected(as_unexpected({Errc::method_failed, "KeyError"})));
  EXPECT_FALSE(is_unexpected(as_unexpected({Errc::conflict, "full"})));
}

TEST(UnexpectedError, exceptions_of_the_earlier_release_are_known_by_their_form) {
  const auto is_hidden = [](Errc code, Value detail) {
    return is_unexpected(with_inferred_mark({code, "text", std::move(detail)}));
  };
  EXPECT_TRUE(is_hidden(Errc::method_failed, {}));
  EXPECT_TRUE(is_hidden(Errc::method_failed, Value{{"node_id", "web-1"}}));
  EXPECT_TRUE(is_hidden(Errc::method_failed, Value{{"type", "KeyError"}}));
  EXPECT_FALSE(is_hidden(Errc::method_failed, Value{{"reason", "no_such_process"}}));
  EXPECT_FALSE(is_hidden(Errc::conflict, {}));
}

}  // namespace
}  // namespace p2p
