#include "notify/webhook.hpp"

#include <random>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/text/text_encoding.hpp"
#include "fleet/table_document.hpp"
#include "notify/notify_table.hpp"

namespace p2p {
namespace {

TEST(WebhookUrl, mistakes_are_refused_without_repeating_it) {
  for (const char* url :
       {"", "secret", "ftp://secret/", "https://", "http://:80/secret", "http://8001/secret",
        "https://secret:0/", "https://secret:99999", "https://h/secret x", "https://h/secret\r\nX: 1",
        "https://[secret/", "https://h/botsecret/sendMessage",
        "https://h/botsecret/sendMessage?chat_id=1&parse_mode=HTML"}) {
    const Result<Webhook> hook = Webhook::parse(url);
    ASSERT_FALSE(hook) << url;
    EXPECT_FALSE(hook.error().message().contains("secret")) << url;
  }
  const OutsideRequest request = Webhook::parse("HTTPS://a:b%40@[::1]?x=@\r\n")->request_for({{"text", "a"}});
  EXPECT_EQ(request.server.text() + request.target, "[::1]:443/?x=@");
  EXPECT_THAT(request.headers, testing::HasSubstr("Authorization: Basic YTpiQA==\r\n"));
}

std::string shown_answer(const std::string& body, bool is_cut = false) {
  return Webhook::parse("https://ann:p%C3%A4ss@chat.example.org/webhooks/Zq7-TokenOfTheHook?sig=k9%2Bw")
      ->outcome_of(OutsideResponse{.status = 400, .body = body, .is_cut = is_cut})
      .answer;
}

TEST(WebhookAnswer, it_is_one_line_with_the_cause_and_nothing_of_the_url) {
  for (const auto& [body, shown] : std::initializer_list<std::pair<const char*, const char*>>{
           {"Unknown Webhook: chat not found\n", "Unknown Webhook: chat not found"},
           {"Cannot POST /webhooks/zq7-tokenofthehook?sig=k9+w", "Cannot POST /***/***?***=***+***"},
           {"no Zq7-Token... at chat.example.org", "no ***... at ***"},
           {R"(ann:p\u00e4ss p&#228;ss YW5uOnDDpHNz)", "***:*** *** ***"},
           {"5a71372d546f6b656e4f66546865486f6f6b", "***"},
           {"<html><STYLE>a{}</STYLE><h1>Not\r\n found</h1><script>1<2</script><a href=", "Not found"},
           {"a\x1B[2J%1B&#27;\u009B\\u202e\xFF", "a[2J?"}})
    EXPECT_EQ(shown_answer(body), shown);
  EXPECT_EQ(shown_answer("no such Zq7-To", true), "no such...");
  EXPECT_EQ(shown_answer(std::string(199, 'x') + "é"), std::string(199, 'x') + "...");
}

TEST(WebhookAnswer, no_mix_of_escapes_reveals_the_token) {
  constexpr std::array escapes{"{:c}", "%{:02X}", "%25{:02x}", "&#{};", "&amp;#x{:x};", "\\u{:04x}"};
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::string body;
    for (const char c : std::string_view("Zq7-TokenOfTheHook"))
      body += fmt::format(fmt::runtime(escapes.at(random() % escapes.size())), int{c});
    EXPECT_EQ(shown_answer("no " + body + '!'), "no ***!") << body;
  }
}

TEST(WebhookAnswer, only_a_lasting_client_error_is_a_refusal) {
  for (const int status : {200, 204, 301, 400, 408, 413, 429, 500}) {
    const DeliveryOutcome outcome = Webhook().outcome_of(OutsideResponse{.status = status});
    EXPECT_EQ(outcome.result.has_value(), status < 300);
    EXPECT_EQ(outcome.is_refusal(), status == 400 || status == 413);
    EXPECT_EQ(outcome.retry_after.count(), status == 429 ? 60 : 0);
  }
}

TEST(MessageFormats, any_text_fits_with_the_longest_link_and_says_that_it_was_cut) {
  const std::string link = "https://" + std::string(max_message_link - 8, 'a');
  for (const char* piece : {"a", "@", "{", "\"", "a\n", "😀"}) {
    std::string text;
    while (text.size() < 5000) text += piece;
    const auto body = [&](MessageFormat format) {
      const FormattedMessage sent = format_message(format, {{"text", text}, {"link", link}});
      EXPECT_TRUE((sent.headers + sent.body).contains(link) && sent.body.contains("does not fit"));
      EXPECT_EQ(valid_utf8_bytes(sent.body), sent.body.size());
      return sent.body;
    };
    EXPECT_LE(Value::from_json(body(MessageFormat::json))["text"].as_string().size(), 4000U);
    EXPECT_LE(Value::from_json(body(MessageFormat::discord))["content"].as_string().size(), 2000U);
    EXPECT_LE(Value::from_json(body(MessageFormat::google_chat))["text"].as_string().size(), 4096U);
    EXPECT_LE(body(MessageFormat::teams).size(), 28'000U);
    EXPECT_LT(body(MessageFormat::ntfy).size(), 4096U);
  }
}

TEST(MessageFormats, a_link_adds_no_header) {
  EXPECT_THAT(format_message(MessageFormat::ntfy, {{"text", "a"}, {"link", "http://a/\r\nEmail: b"}}).headers,
              testing::EndsWith("X-Click: http://a/%0D%0AEmail:%20b\r\n"));
}

TEST(StoredReceivers, the_options_that_release_1_5_has_stored_apart_are_read) {
  const std::string common = R"({"name":"ops","on":["failed"],"after_ms":60000,"heartbeat_ms":0,)";
  const NotifyTable table =
      NotifyTable::parse(R"({"version":1,"mutes":[],"receivers":[)" + common +
                         R"("url":"","runbook":"format-needs-release-1-4"}],)" + R"("extended_receivers":[)" +
                         common + R"("url":"http://h/a","runbook":"","format":"teams"}]})")
          .value();
  ASSERT_EQ(table.receivers.size(), 1U);
  EXPECT_EQ(table.receivers[0].format, MessageFormat::teams);
  EXPECT_EQ(Value::from_json(table.serialise())["receivers"][0]["url"], Value("http://h/a"));
  EXPECT_EQ(NotifyTable::parse(table.serialise())->receivers, table.receivers);
}

}  // namespace
}  // namespace p2p
