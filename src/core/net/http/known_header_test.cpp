#include "net/http/known_header.hpp"

#include <string>

#include <gtest/gtest.h>

#include "base/text/lower_case.hpp"
#include "net/impl/head_grammar.hpp"

namespace p2p {
namespace {

TEST(KnownHeader, is_found_in_any_case) {
  EXPECT_EQ(known_header("host"), KnownHeader::host);
  EXPECT_EQ(known_header("HOST"), KnownHeader::host);
  EXPECT_EQ(known_header("Content-length"), KnownHeader::content_length);
  EXPECT_EQ(known_header("tRANSFER-eNCODING"), KnownHeader::transfer_encoding);
  EXPECT_EQ(known_header("X-P2P-Timeout"), KnownHeader::x_p2p_timeout);
}

TEST(KnownHeader, a_name_that_differs_in_one_character_is_another) {
  for (const std::string name : {"host", "expect", "x-p2p-csrf", "content-length", "transfer-encoding"}) {
    for (std::size_t at = 0; at < name.size(); ++at) {
      for (char c = '!'; c <= '~'; ++c) {
        if (!is_token_character(c) || lower_case(c) == name[at]) continue;
        std::string other = name;
        other[at] = c;
        EXPECT_EQ(known_header(other), KnownHeader::other) << other;
      }
    }
    EXPECT_EQ(known_header(name + name.back()), KnownHeader::other);
    EXPECT_EQ(known_header(name.substr(1)), KnownHeader::other);
  }
  EXPECT_EQ(known_header(""), KnownHeader::other);
}

}  // namespace
}  // namespace p2p
