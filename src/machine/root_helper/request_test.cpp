#include "root_helper/request.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace p2p::root_helper {
namespace {

using namespace std::string_literals;

TEST(RootRequest, any_bytes_in_arguments_and_values_arrive_unchanged) {
  const Request sent{"/a b", {"printf", "", "\n\xff"}, {"A=", "B=c=\n"}};
  const std::string bytes = encode_request(sent);
  EXPECT_EQ(parse_header(bytes.substr(0, header_bytes)).value_or(0), bytes.size() - header_bytes);
  const Outcome<Request> parsed = parse_body(bytes.substr(header_bytes));
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->folder, sent.folder);
  EXPECT_EQ(parsed->command, sent.command);
  EXPECT_EQ(parsed->variables, sent.variables);
}

TEST(RootRequest, a_malformed_body_is_refused) {
  for (const std::string& body :
       {""s, "d/\0"s, "atrue\0"s, "d\0d/\0atrue\0"s, "detc\0atrue\0"s, "d/\0atrue"s, "d/\0atrue\0\0"s,
        "d/\0d/\0atrue\0"s, "d/\0vA=b\0atrue\0"s, "d/\0atrue\0vA\0"s, "d/\0atrue\0v=b\0"s, "d/\0atrue\0x\0"s})
    EXPECT_FALSE(parse_body(body)) << in_quotes(body);
}

TEST(RootRequest, the_size_and_the_number_of_fields_are_limited) {
  EXPECT_EQ(parse_header("p2proot1\0\0\x40\0"s).value_or(0), max_body_bytes);
  EXPECT_FALSE(parse_header("p2proot1\1\0\x40\0"s));
  EXPECT_FALSE(parse_header("p2proot2\0\0\0\0"s));
  Request request{"/", std::vector<std::string>(max_fields - 1), {}};
  EXPECT_TRUE(parse_body(encode_request(request).substr(header_bytes)));
  request.command.emplace_back();
  EXPECT_FALSE(parse_body(encode_request(request).substr(header_bytes)));
}

TEST(RootRequest, the_journal_line_is_escaped_and_has_no_values) {
  EXPECT_EQ(describe({"/", {"echo", "\"\n<3>"}, {"TOKEN=secret"}}),
            R"(["echo", "\"\x0a<3>"] in "/" with the variables ["TOKEN"])");
}

}  // namespace
}  // namespace p2p::root_helper
