#include "hosting/templates/new_service.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <gtest/gtest.h>

#include "hosting/folder/folder_listing.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

class NewServiceTest : public testing::Test {
 protected:
  NewServiceTest() { fs::create_directory(services); }

  [[nodiscard]] Result<NewService> make(const std::string& name) const {
    return make_service(services, name, service_template("cpp", name));
  }
  /// "invalid_params: ... | hint"
  [[nodiscard]] std::string refused(const std::string& name) const {
    const auto made = make(name);
    if (made) return "made";
    return std::string(errc_name(made.error().code())) + ": " + made.error().message() + " | " +
           made.error().detail()["hint"].as_string();
  }
  [[nodiscard]] std::set<std::string> names_in(const std::string& path) const {
    std::set<std::string> names;
    for (const auto& entry : fs::directory_iterator(path)) names.insert(entry.path().filename());
    return names;
  }

  TempFolder folder;
  std::string services = folder.path("services");
};

mode_t mode_of(const std::string& path) {
  struct stat facts{};
  return ::stat(path.c_str(), &facts) == 0 ? facts.st_mode & 07777 : 0;
}

TEST_F(NewServiceTest, the_folder_appears_complete_with_safe_permissions_for_any_umask) {
  ::umask(0002);
  const auto made = make("prices");
  ::umask(0022);
  ASSERT_TRUE(made) << made.error().what();
  EXPECT_EQ(made->folder, services + "/prices");
  EXPECT_EQ(names_in(services), std::set<std::string>{"prices"});  // no draft is left
  EXPECT_EQ(names_in(services + "/prices"),
            (std::set<std::string>{"main.cpp", "service.toml", "test.sh", "tests", "README.md", "ui"}));
  EXPECT_EQ(mode_of(services + "/prices"), 0755U);
  EXPECT_EQ(mode_of(services + "/prices/main.cpp"), 0644U);
  EXPECT_EQ(mode_of(services + "/prices/test.sh"), 0755U);
  EXPECT_EQ(mode_of(services + "/prices/ui"), 0755U);
  EXPECT_EQ(mode_of(services + "/prices/ui/page.js"), 0644U);
  EXPECT_EQ(made->warning, "");
  EXPECT_FALSE(list_service(services, "prices").problem);
}

TEST_F(NewServiceTest, the_name_is_filled_in_wherever_the_template_has_a_placeholder) {
  ASSERT_TRUE(make("prices"));
  const std::string source = folder.read("services/prices/main.cpp");
  EXPECT_NE(source.find("SERVICE_NAME = \"prices\""), source.npos);
  EXPECT_NE(source.find("public = true"), source.npos);
  EXPECT_NE(source.find("The default is\n  // false"), source.npos);
  for (const TemplateFile& file : service_template("cpp", "prices")) {
    EXPECT_EQ(file.text.find("@NAME@"), file.text.npos) << file.name;
    EXPECT_FALSE(file.text.empty()) << file.name;
  }
}

TEST_F(NewServiceTest, an_existing_folder_is_not_changed) {
  folder.write("services/prices/main.cpp", "mine");
  EXPECT_EQ(refused("prices"), "conflict: " + services + "/prices already exists and was not changed | " +
                                   "choose another name, or check the existing service: p2p_admin lint " +
                                   services + "/prices");
  EXPECT_EQ(names_in(services + "/prices"), std::set<std::string>{"main.cpp"});
  EXPECT_EQ(folder.read("services/prices/main.cpp"), "mine");
  EXPECT_EQ(names_in(services), std::set<std::string>{"prices"});
}

TEST_F(NewServiceTest, an_empty_folder_and_a_dangling_link_count_as_existing) {
  fs::create_directory(services + "/empty");
  fs::create_symlink("/nowhere", services + "/link");
  EXPECT_TRUE(refused("empty").starts_with("conflict"));
  EXPECT_TRUE(refused("link").starts_with("conflict"));
  EXPECT_TRUE(names_in(services + "/empty").empty());
}

TEST_F(NewServiceTest, an_invalid_name_is_refused_with_a_valid_suggestion) {
  EXPECT_EQ(
      refused("My Service"),
      "invalid_params: 'My Service' is not a valid name for a service: it must match [a-z][a-z0-9_-]{0,63} | "
      "p2p_admin new service my_service");
  EXPECT_TRUE(refused("9lives").ends_with("| p2p_admin new service lives"));
  EXPECT_TRUE(refused("../etc").ends_with("| p2p_admin new service etc"));
  EXPECT_TRUE(refused("a.b").ends_with("| p2p_admin new service a_b"));
  EXPECT_TRUE(refused("").ends_with("| p2p_admin new service my_service"));
  EXPECT_TRUE(refused(std::string(70, 'x')).ends_with("| p2p_admin new service " + std::string(64, 'x')));
  EXPECT_TRUE(
      refused("system").starts_with("invalid_params: the name system belongs to the built-in service"));
  EXPECT_TRUE(names_in(services).empty());
}

TEST_F(NewServiceTest, a_missing_services_folder_is_created_but_not_its_parents) {
  const auto made = make_service(folder.path("other"), "prices", service_template("cpp", "prices"));
  ASSERT_TRUE(made);
  EXPECT_TRUE(made->created_services_dir);
  const auto lost = make_service(folder.path("no/way"), "prices", service_template("cpp", "prices"));
  ASSERT_FALSE(lost);
  EXPECT_EQ(lost.error().code(), Errc::not_found);
  EXPECT_EQ(lost.error().detail()["hint"].as_string(), "mkdir -p " + folder.path("no/way"));
}

TEST_F(NewServiceTest, a_failed_write_leaves_no_files_behind) {
  const auto made = make_service(services, "prices", {{"main.cpp", "x"}, {"no/such/folder.cpp", "x"}});
  ASSERT_FALSE(made);
  EXPECT_NE(made.error().message().find("prices/no/such/folder.cpp"), std::string::npos);
  EXPECT_TRUE(names_in(services).empty());
}

TEST_F(NewServiceTest, a_services_folder_writable_by_others_is_refused_with_the_repair_command) {
  ::chmod(services.c_str(), 0777);
  const auto made = make("prices");
  ASSERT_TRUE(made);
  EXPECT_NE(made->warning.find("chmod go-w " + services), std::string::npos) << made->warning;
}

TEST(ServiceTemplate, each_language_has_code_settings_a_test_and_a_readme) {
  const std::map<std::string, std::vector<std::string>> files{
      {"cpp",
       {"main.cpp", "service.toml", "test.sh", "tests/main_test.cpp", "README.md", "ui/index.html",
        "ui/page.js"}},
      {"python",
       {"main.py", "service.toml", "test.sh", "test_prices.py", "README.md", "ui/index.html", "ui/page.js"}},
      {"node",
       {"main.js", "service.toml", "package.json", "test.sh", "main.test.js", "README.md", "ui/index.html",
        "ui/page.js"}},
      {"typescript",
       {"main.ts", "package.json", "tsconfig.json", ".deployignore", ".gitignore", "test.sh", "main.test.ts",
        "service.toml", "README.md", "ui/index.html", "ui/page.js"}}};
  for (const auto& [language, expected] : files) {
    std::vector<std::string> names;
    for (const TemplateFile& file : service_template(language, "prices")) {
      names.push_back(file.name);
      EXPECT_EQ(file.text.find("@NAME@"), file.text.npos) << file.name;
      if (file.name == "README.md")
        EXPECT_NE(file.text.find("a change in `" + names[0] + "`"), file.text.npos);
    }
    EXPECT_EQ(names, expected);
    EXPECT_NE(template_languages.find(language), template_languages.npos);
  }
}

TEST(ServiceTemplate, the_example_hello_is_what_new_service_hello_writes) {
  const fs::path example = P2P_TEST_EXAMPLES "/hello";
  std::set<std::string> names;
  for (const TemplateFile& file : service_template("cpp", "hello")) {
    names.insert(file.name);
    std::ifstream in(example / file.name, std::ios::binary);
    const std::string text{std::istreambuf_iterator<char>(in), {}};
    EXPECT_EQ(text, file.text) << "services/examples/hello/" << file.name
                               << " and its template in services/templates have parted; "
                                  "`p2p_admin new service hello` writes the example anew";
    EXPECT_EQ((mode_of(example / file.name) & 0100U) != 0, file.is_executable) << file.name;
  }
  for (const auto& entry : fs::recursive_directory_iterator(example))
    EXPECT_TRUE(entry.is_directory() || names.contains(entry.path().lexically_relative(example)))
        << entry.path() << " is not in the template";
}

}  // namespace
}  // namespace p2p
