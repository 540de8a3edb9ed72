#include "cli/commands/access/sso_callback.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(SsoCallback, a_pasted_address_may_have_quotes_a_fragment_or_a_line_end) {
  for (const char* address :
       {"/callback?code=a%2Fb&state=s&session_state=x",
        "\xef\xbb\xbfhttp://127.0.0.1:8019/callback?state=s&code=a%2Fb\r\n",
        " \"127.0.0.1:8019/callback?state=s&code=a%2Fb\" ", "?state=s&code=a%2Fb#_=_"}) {
    const SsoCallback callback = SsoCallback::parse(address).value_or(SsoCallback());
    EXPECT_EQ(callback.state, "s") << address;
    EXPECT_EQ(callback.code, "a/b") << address;
  }
}

TEST(SsoCallback, a_refusal_is_read_even_if_its_description_is_not_utf8) {
  const auto description = [](const std::string& text) {
    return SsoCallback::parse("?state=s&error=denied&error_description=" + text)
        .value_or(SsoCallback())
        .error_description;
  };
  EXPECT_EQ(description("not+now"), "not now");
  EXPECT_EQ(description("n%E4"), "n%25E4");
}

TEST(SsoCallback, an_incomplete_or_ambiguous_address_is_none) {
  for (const char* address :
       {"", "?", "code=c&state=s", "?state=s", "?code=c", "?state=s&code=c&code=d", "?state=s&code=%zz",
        "?state=s&code=%ff", "https://id.example.com/auth?response_type=code&state=s"})
    EXPECT_FALSE(SsoCallback::parse(address)) << address;
  EXPECT_FALSE(SsoCallback::parse("?state=s&code=" + std::string(SsoCallback::max_address_bytes, 'c')));
}

}  // namespace
}  // namespace p2p
