#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct SampleOwner {
  std::string user{};
  static const DocumentType document;
};
constexpr std::array sample_owner_fields{field<&SampleOwner::user>("user").omit_empty()};
constinit const DocumentType SampleOwner::document = document_type<SampleOwner>(
    sample_owner_fields, {.rules = {.ignores_unknown = true, .null_is_absent = true}});

struct SampleRow {
  enum class Mode : std::uint8_t { quiet, loud };
  struct Limits {
    std::uint16_t port = 0;
  };

  std::string name{}, password{};
  std::chrono::milliseconds every{};
  Mode mode = Mode::quiet;
  Limits limits{};
  std::optional<std::optional<std::vector<std::string>>> tags{};
  std::optional<WallTime> at{};
  std::optional<SampleOwner> deputy{};
  SampleOwner owner{};
  UnknownMembers unknown{};

  [[nodiscard]] std::size_t letters() const { return name.size(); }
  [[nodiscard]] bool is_loud() const { return mode == Mode::loud; }
  [[nodiscard]] Result<void> validate() const {
    if (name == password) return fail(Errc::invalid_params, "password: it must differ from the name");
    return {};
  }
  static const DocumentType document;
};
constexpr std::array sample_row_fields{
    field<&SampleRow::name>("name", "Its name").required().length(1, 8),
    field<&SampleRow::password>("password").secret().omit_empty(),
    field<&SampleRow::every>("every_ms").zero_or(1s, 1h).flag("--every").omit_empty(),
    field<&SampleRow::mode>("mode").one_of("quiet|loud").when<&SampleRow::is_loud>(),
    field<&SampleRow::limits, &SampleRow::Limits::port>("port").omit_empty(),
    field<&SampleRow::tags>("tags").items(0, 2).omit_empty(),
    field<&SampleRow::at>("at").read_only().omit_empty(),
    field<&SampleRow::deputy>("deputy").omit_empty(),
    embedded<&SampleRow::owner>(),
    computed<&SampleRow::letters>("letters").only_in_responses()};
constinit const DocumentType SampleRow::document =
    document_type<SampleRow>(sample_row_fields, {.response_name = "Row", .request_name = "RowRequest"});

struct SampleTable {
  RowList<SampleRow> rows{};
  RowMap<SampleRow> named{};
  static const DocumentType document;
};
constexpr std::array sample_table_fields{field<&SampleTable::rows>("rows"),
                                         field<&SampleTable::named>("named").omit_empty()};
constinit const DocumentType SampleTable::document = document_type<SampleTable>(sample_table_fields);

Error sample_refusal(std::string_view members) {
  const auto row = from_request<SampleRow>(Value::from_json(R"({"name":"a",)" + std::string(members) + '}'));
  return row ? Error(Errc::internal, "accepted") : row.error();
}

TEST(Document, a_wrong_value_is_refused_with_its_member_and_what_is_expected) {
  for (const auto& [members, message] : std::map<std::string, std::string>{
           {R"("name":"")", "name: expected a string of 1 to 8 bytes"},
           {R"("every_ms":5)", "every_ms (--every): expected 1s to 1h, as an integer from 1000 to 3600000"},
           {R"("port":65536)", "port: expected an integer from 0 to 65535"},
           {R"("port":null)", "port: expected an integer from 0 to 65535"},
           {R"("mode":"LOUD")", "mode: expected one of quiet, loud"},
           {R"("tags":["a",1])", "tags[1]: expected a string"},
           {R"("tags":["a","b","c"])", "tags: expected a list of 0 to 2 items"},
           {R"("deputy":{"user":[]})", "deputy.user: expected a string"},
           {R"("deputy":null)", "deputy: expected an object"},
           {R"("password":"a")", "password: it must differ from the name"}}) {
    const Error error = sample_refusal(members);
    EXPECT_EQ(error.message(), message);
    EXPECT_EQ(error.code(), Errc::invalid_params);
    EXPECT_EQ(error.detail()["reason"], Value("invalid_value"));
  }
  EXPECT_EQ(from_request<SampleRow>(Value::object()).error().detail()["reason"], Value("missing_member"));
}

TEST(Document, a_request_can_have_neither_unknown_members_nor_those_that_the_node_sets) {
  for (const std::string name : {"nme", "at", "letters", "min_level"}) {
    const Error error = sample_refusal('"' + name + "\":1");
    EXPECT_EQ(error.code(), Errc::invalid_request);
    EXPECT_THAT(error.message(), ::testing::StartsWith("unknown member " + name + "; expected name, "));
  }
}

TEST(Document, a_lenient_request_names_what_it_has_ignored) {
  SampleOwner owner;
  std::vector<std::string> ignored;
  EXPECT_TRUE(decode_document(SampleOwner::document, DocumentForm::request, {{"user", nullptr}, {"usr", 1}},
                              &owner, &ignored));
  EXPECT_THAT(ignored, ::testing::ElementsAre("usr"));
}

TEST(Document, a_response_has_no_secrets_unknown_members_or_skipped_rows) {
  const auto table = from_stored<SampleTable>(
      Value::from_json(R"({"rows":[{"name":"a","password":"x","key":"y"},{"name":"b","min_level":999}]})"));
  EXPECT_EQ(to_response(table.value()).to_json(), R"({"rows":[{"name":"a","letters":1}]})");
  ASSERT_EQ(skipped_rows(SampleTable::document, &*table).size(), 1U);
  EXPECT_EQ(table->rows.skipped[0].reason, "it requires a later release (protocol level 999)");
}

TEST(Document, the_response_of_a_later_release_may_have_new_members_and_wider_ranges) {
  EXPECT_EQ(from_response<SampleRow>({{"name", "a"}, {"every_ms", 5}, {"new", 1}}).value().every, 5ms);
}

TEST(Document, stored_rows_are_written_back_byte_for_byte) {
  const std::vector<std::vector<std::string>> members{
      {R"("first":{"b":1,"a":[]})"},
      {R"("name":"a")", R"("name":"b")", R"("name":7)"},
      {R"("password":"x")"},
      {R"("min_level":1)", R"("min_level":999)", R"("min_level":"1")"},
      {R"("mode":"loud")", R"("mode":"new")"},
      {R"("tags":null)", R"("tags":[])", R"("tags":["x"])"},
      {R"("at":"2026-01-31T08:00:00.123Z")"},
      {R"("deputy":{})", R"("deputy":{"new":1})"},
      {R"("user":"u")"},
      {R"("last":null)"}};
  std::mt19937 random(1);
  std::size_t used = 0, skipped = 0;
  for (int round = 0; round < 300; ++round) {
    Value rows, named;
    for (const char* key : {"a", "b", "c"}) {
      std::string row;
      for (const auto& variants : members)
        if (const auto drawn = random() % (variants.size() + 1); drawn < variants.size())
          row += (row.empty() ? "" : ",") + variants[drawn];
      rows.push_back(Value::from_json('{' + row + '}'));
      named.set(key, rows.as_array().back());
    }
    const Value stored{{"rows", rows}, {"named", named}};
    const SampleTable table = from_stored<SampleTable>(stored).value();
    ASSERT_EQ(to_stored(table).to_json(), stored.to_json());
    used += table.rows.size();
    skipped += table.rows.skipped.size();
  }
  EXPECT_GT(used, 50U);
  EXPECT_GT(skipped, 50U);
}

TEST(Document, one_schema_can_describe_requests_and_responses) {
  DocumentType shared = SampleRow::document;
  shared.request_name = shared.response_name;
  Value named;
  (void)document_schema(shared, DocumentForm::response, named);
  EXPECT_EQ(named["Row"]["required"], Value::array({"name"}));
  EXPECT_EQ(named["Row"]["properties"]["letters"]["readOnly"], Value(true));
  EXPECT_EQ(named["Row"]["properties"]["password"]["writeOnly"], Value(true));
  EXPECT_EQ(named["Row"].find("additionalProperties"), nullptr);
}

TEST(Document, a_refusal_can_hint_at_the_nearest_member) {
  DocumentType hinting = SampleRow::document;
  hinting.rules.hints_at_members = true;
  SampleRow row;
  EXPECT_EQ(decode_document(hinting, DocumentForm::request, {{"pasword", ""}}, &row).error().detail()["hint"],
            Value("did you mean password?"));
}

TEST(Document, the_schemas_follow_from_the_same_table) {
  Value named;
  EXPECT_EQ(
      document_schema(SampleTable::document, DocumentForm::response, named)["properties"]["rows"].to_json(),
      R"({"type":"array","items":{"$ref":"#/components/schemas/Row"}})");
  (void)document_schema(SampleRow::document, DocumentForm::request, named);
  EXPECT_EQ(named["Row"]["required"], Value::array({"name", "letters"}));
  EXPECT_EQ(named["Row"]["properties"].find("password"), nullptr);
  const Value& request = named["RowRequest"]["properties"];
  EXPECT_EQ(request["every_ms"].to_json(), R"({"type":"integer","minimum":0,"maximum":3600000})");
  EXPECT_EQ(request["tags"]["type"], Value::array({"array", "null"}));
  EXPECT_EQ(request["password"]["writeOnly"], Value(true));
  EXPECT_EQ(request.find("at"), nullptr);
}

}  // namespace
}  // namespace p2p
