#include "service_layer/rpc/envelope.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const json::Limits limits;

Envelope read(std::string_view text) {
  Result<Envelope> envelope = read_envelope(text, limits);
  EXPECT_TRUE(envelope) << text << ": " << (envelope ? "" : envelope.error().message());
  return envelope ? *std::move(envelope) : Envelope{};
}

/// The error of parsing or checking `text`.
Errc refused(std::string_view text) {
  Result<Envelope> envelope = read_envelope(text, limits);
  if (!envelope) return envelope.error().code();
  const Result<void> valid = check_envelope(*envelope);
  EXPECT_FALSE(valid) << text << " was taken";
  return valid ? Errc::internal : valid.error().code();
}

bool is_valid(std::string_view text) { return check_envelope(read(text)).has_value(); }

TEST(Envelope, an_empty_body_is_the_empty_object) {
  const Envelope envelope = read("");
  EXPECT_FALSE(envelope.method || envelope.params || envelope.id || envelope.jsonrpc);
  EXPECT_TRUE(check_envelope(envelope));
}

TEST(Envelope, reads_known_members_and_ignores_others) {
  const Envelope envelope = read(
      R"({"jsonrpc":"2.0","method":"ping","params":{"a":1},"id":7,"target":"local","timeout_ms":50,"more":[1]})");
  EXPECT_TRUE(envelope.is_2_0());
  EXPECT_EQ(*envelope.method, Value("ping"));
  EXPECT_EQ(*envelope.params, (Value{{"a", 1}}));
  EXPECT_EQ(*envelope.id, Value(7));
  EXPECT_EQ(*envelope.target, Value("local"));
  EXPECT_EQ(*envelope.timeout_ms, Value(50));
}

TEST(Envelope, a_null_member_differs_from_an_absent_one) {
  EXPECT_TRUE(read(R"({"id":null})").id.has_value());
  EXPECT_FALSE(read("{}").id.has_value());
}

TEST(Envelope, a_duplicate_member_is_refused_even_with_the_same_value) {
  for (const char* member : {"jsonrpc", "method", "params", "id", "target", "timeout_ms"}) {
    const std::string text = std::string("{\"") + member + "\":null,\"" + member + "\":null}";
    const Result<Envelope> envelope = read_envelope(text, limits);
    ASSERT_FALSE(envelope) << member;
    EXPECT_EQ(envelope.error().code(), Errc::invalid_request);
    EXPECT_NE(envelope.error().message().find(member), std::string::npos) << envelope.error().message();
  }
}

TEST(Envelope, an_unknown_member_may_be_duplicated) { EXPECT_TRUE(is_valid(R"({"more":1,"more":2})")); }

TEST(Envelope, invalid_json_is_a_parse_error_and_json_that_is_no_object_an_invalid_request) {
  EXPECT_EQ(refused("{"), Errc::parse_error);
  EXPECT_EQ(refused("nonsense"), Errc::parse_error);
  for (const char* text : {"[]", "7", "\"x\"", "null"})
    EXPECT_EQ(refused(text), Errc::invalid_request) << text;
}

TEST(Envelope, jsonrpc_is_the_text_2_0_or_absent) {
  EXPECT_TRUE(is_valid(R"({"jsonrpc":"2.0"})"));
  for (const char* text : {R"({"jsonrpc":"1.0"})", R"({"jsonrpc":2.0})", R"({"jsonrpc":null})"})
    EXPECT_EQ(refused(text), Errc::invalid_request) << text;
}

TEST(Envelope, an_id_is_a_number_null_or_a_string_of_up_to_256_bytes) {
  for (const char* text : {R"({"id":"a"})", R"({"id":""})", R"({"id":7})", R"({"id":1.5})", R"({"id":null})"})
    EXPECT_TRUE(is_valid(text)) << text;
  for (const char* text : {R"({"id":true})", R"({"id":[1]})", R"({"id":{}})"})
    EXPECT_EQ(refused(text), Errc::invalid_request) << text;
  EXPECT_TRUE(is_valid("{\"id\":\"" + std::string(256, 'x') + "\"}"));
  EXPECT_EQ(refused("{\"id\":\"" + std::string(257, 'x') + "\"}"), Errc::invalid_request);
}

TEST(Envelope, params_are_an_object_an_array_or_null) {
  for (const char* text : {R"({"params":{}})", R"({"params":[]})", R"({"params":null})"})
    EXPECT_TRUE(is_valid(text));
  for (const char* text : {R"({"params":1})", R"({"params":"a"})", R"({"params":false})"})
    EXPECT_EQ(refused(text), Errc::invalid_params) << text;
}

TEST(Envelope, a_timeout_is_a_whole_number_of_1_to_600000_milliseconds) {
  EXPECT_TRUE(is_valid(R"({"timeout_ms":1})"));
  EXPECT_TRUE(is_valid(R"({"timeout_ms":600000})"));
  for (const char* text : {R"({"timeout_ms":0})", R"({"timeout_ms":-5})", R"({"timeout_ms":600001})",
                           R"({"timeout_ms":1.5})", R"({"timeout_ms":"30s"})", R"({"timeout_ms":null})"})
    EXPECT_EQ(refused(text), Errc::invalid_params) << text;
}

TEST(Envelope, method_and_target_are_strings) {
  EXPECT_EQ(refused(R"({"method":1})"), Errc::invalid_request);
  EXPECT_EQ(refused(R"({"target":{}})"), Errc::invalid_params);
}

TEST(Envelope, the_method_of_the_body_may_be_left_out_or_written_in_three_ways) {
  const MethodPath path{"system", "ping"};
  for (const char* text :
       {"{}", R"({"method":"ping"})", R"({"method":"system/ping"})", R"({"method":"system.ping"})"})
    EXPECT_TRUE(check_method_agrees(read(text), path)) << text;
}

TEST(Envelope, a_method_that_differs_from_the_path_is_refused) {
  const MethodPath path{"system", "ping"};
  for (const char* text :
       {R"({"method":"pong"})", R"({"method":"other/ping"})", R"({"method":"system/pong"})",
        R"({"method":""})", R"({"method":"system"})", R"({"method":"/ping"})"}) {
    const Result<void> agrees = check_method_agrees(read(text), path);
    ASSERT_FALSE(agrees) << text;
    EXPECT_EQ(agrees.error().code(), Errc::invalid_request);
  }
}

/// The ids of a batch's requests, "!" for one with an error of its own; or the error of the whole batch.
std::string batch(std::string_view text, std::size_t most = 100) {
  auto read = read_batch(text, most, {});
  if (!read) return std::string(errc_name(read.error().code())) + ": " + read.error().message();
  std::string all;
  for (const auto& item : *read) {
    if (item && item->id) json::write(*item->id, all);
    all += item ? ";" : "!";
  }
  return all;
}

TEST(Envelope, entries_of_a_batch_are_parsed_separately) {
  EXPECT_EQ(batch(R"([{"id":1},{"id":2}])"), "1;2;");
  EXPECT_EQ(batch(R"( [ {} ] )"), ";");
  EXPECT_EQ(batch(R"([{"id":1,"params":[1,{"b":2}]},[[]],null,{"id":1,"id":2}])"), "1;!!!");
  EXPECT_EQ(batch(R"([{"id":"],[","x":"\"],"},{"id":"\\"},{"}":"\\\",","id":3}])"), R"("],[";"\\";3;)");
}

TEST(Envelope, a_batch_that_is_invalid_json_is_one_error) {
  for (const char* text : {"", "[", "[{}", "[{},]", "[,{}]", "[{}{}]", "[{}]x", "[{}}", "[{]",
                           "[{},{\"a\":}]", "[\"]", "[{}] []", "[]]", "nonsense", "[1,2,nonsense]"})
    EXPECT_TRUE(batch(text).starts_with("parse_error: ")) << text << ": " << batch(text);
}

TEST(Envelope, a_batch_has_a_minimum_and_a_maximum_size) {
  EXPECT_TRUE(batch("[]").starts_with("invalid_request: body: expected a request"));
  EXPECT_TRUE(batch(" [ ] ").starts_with("invalid_request: body: expected a request"));
  EXPECT_TRUE(batch("7").starts_with("invalid_request: body: expected a request"));
  EXPECT_EQ(batch("[{},{}]", 2), ";;");
  EXPECT_EQ(batch("[{},{},{}]", 2), "invalid_request: a batch may have 2 requests, this one has 3");
}

TEST(Envelope, a_numeric_id_keeps_its_spelling) {
  const auto id = [](std::string_view number) {
    const auto envelope =
        read_envelope(R"({"method":"a/b","params":{"id":[5]},"id": )" + std::string(number) + " }", {});
    EXPECT_TRUE(envelope) << number;
    std::string text;
    if (envelope) write_error(EnvelopeShape::plain, nullptr, EnvelopeId::of(*envelope), text);
    return text.substr(text.find("\"id\":") + 5, text.size() - text.find("\"id\":") - 6);
  };
  const std::string large = "1" + std::string(200, '0');
  for (const std::string& number : {std::string("7"), std::string("0"), std::string("-0"), std::string("1.0"),
                                    std::string("1e3"), std::string("9223372036854775808"),
                                    std::string("1e400"), std::string("0.10000000000000000000000001"), large})
    EXPECT_EQ(id(number), number);
}

TEST(Envelope, an_invalid_number_is_refused_as_an_id) {
  for (const char* text :
       {R"({"id":01})", R"({"id":1.})", R"({"id":-})", R"({"id":1e})", R"({"id":0x1})",
        R"({"id":99999999999999999999,"id":1})", R"({"id":1,"params":99999999999999999999})"})
    EXPECT_FALSE(read_envelope(text, {})) << text;
  EXPECT_FALSE(read_envelope(R"({"id":)" + std::string(300, '1') + "}", {}));
}

std::string result_text(EnvelopeShape shape, const Value& result, const Value& id,
                        std::string_view extra = {}) {
  std::string text;
  write_result(shape, result, {id, {}}, extra, text);
  return text;
}

TEST(Envelope, the_plain_envelope_always_has_result_error_and_id) {
  EXPECT_EQ(result_text(EnvelopeShape::plain, Value{{"a", 1}}, "q1"),
            R"({"result":{"a":1},"error":null,"id":"q1"})");
  EXPECT_EQ(result_text(EnvelopeShape::plain, nullptr, nullptr), R"({"result":null,"error":null,"id":null})");
  std::string text;
  write_error(EnvelopeShape::plain, Value{{"code", -1}}, {7, {}}, text);
  EXPECT_EQ(text, R"({"result":null,"error":{"code":-1},"id":7})");
}

TEST(Envelope, the_2_0_envelope_has_either_result_or_error) {
  EXPECT_EQ(result_text(EnvelopeShape::v2, 1.5, 7), R"({"jsonrpc":"2.0","result":1.5,"id":7})");
  std::string text;
  write_error(EnvelopeShape::v2, Value{{"code", -1}}, {"q\"", {}}, text);
  EXPECT_EQ(text, R"({"jsonrpc":"2.0","error":{"code":-1},"id":"q\""})");
}

TEST(Envelope, additional_members_follow_the_id) {
  EXPECT_EQ(result_text(EnvelopeShape::plain, 1, 2, R"(,"meta":{})"),
            R"({"result":1,"error":null,"id":2,"meta":{}})");
}

}  // namespace
}  // namespace p2p
