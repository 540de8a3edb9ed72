#include "../hidden_secrets.hpp"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace system_service {
namespace {

using Arguments = std::vector<std::string>;

Arguments split_at_blanks(const std::string& line) {
  Arguments words(1);
  for (const char c : line) {
    if (c == ' ')
      words.emplace_back();
    else
      words.back() += c;
  }
  return words;
}

TEST(HiddenSecrets, api_keys_and_all_words_of_a_secret_header_are_hidden) {
  EXPECT_EQ(hide_secret_arguments({"./deploy", "p2pk1.0123456789ab.secret.hash", "-H",
                                   "Authorization: ApiKey abc", "-H", "Cookie: a=1; session=xyz", "db"}),
            (Arguments{"./deploy", "***", "-H", "Authorization: ***", "-H", "Cookie: ***", "db"}));
  EXPECT_EQ(hide_secrets("curl -H 'Authorization: ApiKey abc' db"), "curl -H 'Authorization: ***' db");
}

TEST(HiddenSecrets, hides_secrets_in_arguments_and_in_lines_alike) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"p2p_admin worker --join-token abc --port 1", "p2p_admin worker --join-token *** --port 1"},
      {"p2p_admin worker --join-token=abc -v", "p2p_admin worker --join-token=*** -v"},
      {"join.sh p2pj1.0123456789ab.abc.def p2pc1.0123456789ab.abc.def", "join.sh *** ***"},
      {"app eyJhbGciOiJIUzI1NiJ9.e30.abc", "app ***"},
      {"app --password -abc --db-password=abc -secret abc",
       "app --password *** --db-password=*** -secret ***"},
      {"app --api-key abc --apiKey=abc", "app --api-key *** --apiKey=***"},
      {"env PGPASSWORD=abc SECRET_KEY_BASE=abc MYSQL_PWD=abc app",
       "env PGPASSWORD=*** SECRET_KEY_BASE=*** MYSQL_PWD=*** app"},
      {"java -Ddb.password=abc -jar a.jar", "java -Ddb.password=*** -jar a.jar"},
      {"app --url=redis://:abc@db:6379/0", "app --url=redis://:***@db:6379/0"},
      {"app postgres://ann:a/b@c@db/shop", "app postgres://ann:***@db/shop"},
      {"app http://db:80/?next=ftp://ann:abc@db", "app http://db:80/?next=ftp://ann:***@db"},
      {"app https://db/a?b=1&access_token=abc", "app https://db/a?b=1&access_token=***"},
      {"mount -o user=ann,password=abc /mnt", "mount -o user=ann,password=*** /mnt"},
      {"sudo /usr/bin/mysqldump -h ldap-db -pabc shop", "sudo /usr/bin/mysqldump -h ldap-db -p*** shop"},
      {"sshpass -p abc ssh -p 22 db", "sshpass -p *** ssh -p 22 db"},
      {"redis-cli -a abc ping", "redis-cli -a *** ping"},
      {"docker login -p abc", "docker login -p ***"},
      {"curl -u ann:abc --user ann:abc -uann:abc db", "curl -u ann:*** --user ann:*** -uann:*** db"},
      {"openssl rsa -passin pass:abc", "openssl rsa -passin pass:***"}};
  for (const auto& [line, shown] : cases) {
    EXPECT_EQ(hide_secret_arguments(split_at_blanks(line)), split_at_blanks(shown));
    EXPECT_EQ(hide_secrets("first\n" + line + "\nlast"), "first\n" + shown + "\nlast");
  }
}

TEST(HiddenSecrets, leaves_other_arguments_alone) {
  for (const std::string line :
       {"ssh -p2222 ann@db", "mysql -p shop", "mkdir -p /srv", "app --token-file /run/token --no-password db",
        "docker run --user 1000:1000 -v /etc/passwd:/a app", "p2p_admin token join --uses 4",
        "env PWD=/srv app", "git clone ssh://git@db:22/a@b", "app http://db:8080/a@b",
        "task-runner --password=", "a  b", ""}) {
    EXPECT_EQ(hide_secret_arguments(split_at_blanks(line)), split_at_blanks(line));
    EXPECT_EQ(hide_secrets(line), line);
  }
}

TEST(HiddenSecrets, hides_all_of_a_secret_that_has_blanks) {
  EXPECT_EQ(hide_secret_arguments({"app", "--password", "a b", "--token=c d", "e"}),
            (Arguments{"app", "--password", "***", "--token=***", "e"}));
  EXPECT_EQ(
      hide_secret_arguments({"sh", "-c", "PASSWORD='a b' app --token \"c d\" --secret e\\ f -v"}).back(),
      "PASSWORD=*** app --token *** --secret *** -v");
  EXPECT_EQ(
      hide_secret_arguments({"curl", "-H", "Authorization: Basic abc", "-d", R"({"password": "a b"})", "db"}),
      (Arguments{"curl", "-H", "Authorization: Basic ***", "-d", R"({"password": ***)", "db"}));
}

TEST(HiddenSecrets, an_empty_value_does_not_reveal_the_next_secret) {
  EXPECT_EQ(hide_secret_arguments({"app", "--password", "", "--token", "abc"}).back(), "***");
  EXPECT_EQ(hide_secret_arguments({"app", "--ask-password", "--token", "abc"}).back(), "***");
  EXPECT_EQ(hide_secret_arguments({"app", "--use-auth", "--db", "shop"}).back(), "shop");
}

}  // namespace
}  // namespace system_service
