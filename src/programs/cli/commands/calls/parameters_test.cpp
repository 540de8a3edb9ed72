#include "cli/commands/calls/parameters.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

const Value schema = json::parse(R"({"type":"object","properties":{
  "text":{"type":"string"},"count":{"type":"integer"},"share":{"type":"number"},"on":{"type":"boolean"},
  "list":{"type":"array"},"maybe":{"type":["string","null"]},"number_or_none":{"type":["integer","null"]},
  "either":{"anyOf":[{"type":"integer"},{"type":"boolean"}]},"any":{},
  "wait":{"type":"integer","description":"seconds, at most 600"},"pause_ms":{"type":"integer"}}})")
                         .value();

const FileReader files = [](const std::string& path) -> Result<std::string> {
  if (path == "notes.txt") return "a note\n";
  if (path == "marked.txt")
    return "\xEF\xBB\xBF"
           "a note";
  if (path == "utf16.txt")
    return std::string(
        "\xFF\xFE"
        "a\0",
        4);
  if (path == "-") return R"({"from":"stdin"})";
  if (path == "p.json") return R"([1,"two"])";
  return fail(Errc::invalid_params, path + ": cannot be read");
};

std::string read_words(const std::vector<std::string>& words) {
  const auto value = read_parameters(words, schema, files);
  return value ? json::dump(*value) : value.error().message();
}

TEST(Parameters, are_converted_by_the_schema) {
  EXPECT_EQ(read_words({"text=007"}), R"({"text":"007"})") << "a text keeps its zeros";
  EXPECT_EQ(read_words({"text=true", "maybe=null"}), R"({"text":"true","maybe":"null"})");
  EXPECT_EQ(read_words({"count=-1", "share=2", "on=true"}), R"({"count":-1,"share":2,"on":true})");
  EXPECT_EQ(read_words({"list=[1,2]", "number_or_none=null", "either=false"}),
            R"({"list":[1,2],"number_or_none":null,"either":false})");
  EXPECT_EQ(read_words({"on=True"}), R"({"on":true})");
  EXPECT_EQ(read_words({"on=no"}), R"({"on":false})");
  EXPECT_EQ(read_words({"any=12", "unknown=x y"}), R"({"any":12,"unknown":"x y"})");
  EXPECT_EQ(read_words({"text="}), R"({"text":""})");
  EXPECT_EQ(read_words({"text=--foo", "text2=a=b"}), R"({"text":"--foo","text2":"a=b"})");
}

TEST(Parameters, without_a_type_a_value_arrives_as_it_was_typed) {
  EXPECT_EQ(read_words({"any=1.5", "x=-3", "y=true", "z=null"}), R"({"any":1.5,"x":-3,"y":true,"z":null})");
  EXPECT_EQ(read_words({"any=1.10", "x=77950e8", "y=007", "z= 5"}),
            R"({"any":"1.10","x":"77950e8","y":"007","z":" 5"})");
  EXPECT_EQ(read_words({"any=12345678901234567890"}), R"({"any":"12345678901234567890"})");
  EXPECT_EQ(read_words({"any={\"a\": [1, \"1.10\"]}"}), R"({"any":{"a":[1,"1.10"]}})");
  EXPECT_EQ(read_words({"any=[1.10]"}),
            "any: the number 1.10 would be changed to 1.1 when it is read as JSON");
  EXPECT_EQ(read_words({"share=1.10"}), R"({"share":1.1})") << "the schema says that it is a number";
}

TEST(Parameters, text_in_another_encoding_is_refused) {
  EXPECT_TRUE(read_words({"text=caf\xE9.txt"}).starts_with("text: byte 4 is 0xE9, which is not UTF-8"));
  EXPECT_EQ(read_words({"text=@marked.txt"}), R"({"text":"a note"})") << "without the byte-order mark";
  EXPECT_EQ(read_words({"text=@utf16.txt"}), "utf16.txt: is UTF-16 text; save it as UTF-8");
}

TEST(Parameters, a_duration_is_converted_if_the_unit_of_the_number_is_known) {
  EXPECT_EQ(read_words({"wait=2m", "pause_ms=1s"}), R"({"wait":120,"pause_ms":1000})");
  EXPECT_EQ(read_words({"wait=500ms"}), "wait: '500ms' is not a number");
  EXPECT_EQ(read_words({"count=10s"}), "count: '10s' is not a number");
}

TEST(Parameters, invalid_values_are_sent_as_text_so_that_the_node_reports_them) {
  EXPECT_EQ(read_words({"count=many", "on=1"}), R"({"count":"many","on":"1"})");
  EXPECT_EQ(read_words({"count=1.5"}), R"({"count":"1.5"})");
}

TEST(Parameters, can_be_json_or_read_from_a_file) {
  EXPECT_EQ(read_words({"text:={\"a\":[1]}", "count:=\"5\""}), R"({"text":{"a":[1]},"count":"5"})");
  EXPECT_EQ(read_words({"text=@notes.txt"}), R"({"text":"a note\n"})");
  EXPECT_EQ(read_words({"text=@gone.txt"}), "gone.txt: cannot be read");
  EXPECT_TRUE(read_words({"text:=x"}).starts_with("text: ")) << "no JSON";
}

TEST(Parameters, are_refused_without_a_name_or_when_they_stand_twice) {
  EXPECT_EQ(read_words({"text"}), "'text' is not a parameter");
  EXPECT_EQ(read_words({"=x"}), "'=x' is not a parameter");
  EXPECT_EQ(read_words({":=1"}), "':=1' is not a parameter");
  EXPECT_EQ(read_words({"count=1", "count=2"}), "parameter count is given twice; give it only once");
}

TEST(Parameters, the_schema_is_fetched_only_if_a_value_needs_it) {
  EXPECT_FALSE(needs_schema({}));
  EXPECT_FALSE(needs_schema({"a:=1", "b:={}"}));
  EXPECT_TRUE(needs_schema({"a:=1", "b=2"}));
  EXPECT_TRUE(needs_schema({"uptime"}));
}

TEST(Parameters, can_be_given_as_one_document) {
  EXPECT_EQ(json::dump(read_document(R"({"a":1})", files).value()), R"({"a":1})");
  for (const char* quoted : {R"('{"a":1}')", R"("{\"a\":1}")"})
    EXPECT_EQ(json::dump(read_document(quoted, files).value()), R"({"a":1})") << quoted;
  EXPECT_EQ(json::dump(read_document("@p.json", files).value()), R"([1,"two"])");
  EXPECT_EQ(json::dump(read_document("-", files).value()), R"({"from":"stdin"})");
  EXPECT_EQ(read_document("5", files).error().message(),
            "-d: expected a JSON object of parameters, or an array in the order of the method's parameters");
  EXPECT_TRUE(read_document("{", files).error().message().starts_with("-d: "));
}

}  // namespace
}  // namespace p2p
