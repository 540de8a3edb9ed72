#include "hosting/processes/pip_inputs.hpp"

#include <gtest/gtest.h>

#include "base/secrets/digest.hpp"
#include "hosting/processes/python_environment.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

class PipInputsTest : public testing::Test {
 protected:
  PipInputsTest() { folder_.write("a/main.py", ""); }

  PipInputs read(std::string_view requirements) const {
    return read_pip_inputs(requirements, folder_.path("a"));
  }

  /// Whether another text in `file` changes what is installed, and what the service runs.
  std::pair<bool, bool> change_matters(std::string_view requirements, const std::string& file) const {
    folder_.write(file, "tinylib==1.0\n");
    const PipInputs before = read(requirements);
    folder_.write(file, "tinylib==2.0\n");
    const PipInputs after = read(requirements);
    return {before.for_environment != after.for_environment, before.for_service != after.for_service};
  }

  TempFolder folder_;
};

constexpr std::pair installed{true, true}, run_in_place{false, true}, unrelated{false, false};

TEST_F(PipInputsTest, included_files_are_part_of_it_however_they_are_written) {
  for (const std::string_view line :
       {"-r base.txt", "-rbase.txt", "--requirement base.txt", "--requirement=base.txt", "-r \"base.txt\"",
        "-c base.txt", "--constraint=base.txt", "# first\r\n-r base.txt  # ours\r\n",
        "\xEF\xBB\xBF-r base.txt", "a==1 \\\n  --hash=sha256:0\n-r \\\nbase.txt", "--no-index -r base.txt"})
    EXPECT_EQ(change_matters(line, "a/base.txt"), installed) << line;
  std::string utf16 = "\xFF\xFE";
  for (const char c : std::string_view("-r base.txt\r\n")) utf16 += {c, '\0'};
  EXPECT_EQ(change_matters(utf16, "a/base.txt"), installed);
  EXPECT_EQ(change_matters("# -r base.txt\nbase\n", "a/base.txt"), unrelated);
}

TEST_F(PipInputsTest, includes_are_relative_to_the_file_that_has_them_and_may_be_circular) {
  folder_.write("a/more/one.txt", "-r two.txt\n-r ../requirements.txt");
  folder_.write("a/requirements.txt", "-r more/one.txt");
  EXPECT_EQ(change_matters("-r more/one.txt", "a/more/two.txt"), installed);
}

TEST_F(PipInputsTest, local_packages_are_part_of_it) {
  for (const std::string_view line : {"./x-1-py3-none-any.whl", "x-1-py3-none-any.whl",
                                      "./x-1-py3-none-any.whl[fast] ; python_version > \"3\"", "-f .",
                                      "--find-links=./", "x @ file:x-1-py3-none-any.whl"})
    EXPECT_EQ(change_matters(line, "a/x-1-py3-none-any.whl"), installed) << line;
  EXPECT_EQ(change_matters("x==1", "a/x-1-py3-none-any.whl"), unrelated);
}

TEST_F(PipInputsTest, the_code_of_a_project_is_installed_or_run_in_place) {
  EXPECT_EQ(change_matters("./lib", "a/lib/lib.py"), installed);
  EXPECT_EQ(change_matters("./lib", "a/lib/data.json"), installed);
  EXPECT_EQ(change_matters("-e lib", "a/lib/lib.py"), run_in_place);
  EXPECT_EQ(change_matters("-e lib", "a/lib/pyproject.toml"), installed);
  EXPECT_EQ(change_matters("-e .", "a/pyproject.toml"), installed);
  EXPECT_EQ(change_matters("-e .", "a/visitors.db"), unrelated) << "data of the service";
  EXPECT_EQ(change_matters("./lib", "a/lib/build/lib/lib.py"), unrelated) << "written by pip";
  EXPECT_EQ(change_matters("lib", "a/lib/lib.py"), unrelated) << "a package of the index";
}

TEST_F(PipInputsTest, it_tells_whether_packages_are_asked_for_and_files_of_others_read) {
  folder_.write("a/base.txt", "# nothing yet\n");
  folder_.write("common.txt", "tinylib\n");
  EXPECT_FALSE(read("\xEF\xBB\xBF# nothing\n\n").any);
  EXPECT_FALSE(read("-r base.txt").any);
  EXPECT_FALSE(read("-c ../common.txt").any);
  EXPECT_TRUE(read("-r ../common.txt").any);
  EXPECT_TRUE(read("-r ../common.txt").outside);
  EXPECT_FALSE(read("-r base.txt\n-e .").outside);
  EXPECT_EQ(read("--index-url https://${INDEX_TOKEN}@${HOST}/simple").variables,
            (std::set<std::string>{"HOST", "INDEX_TOKEN"}));
}

TEST_F(PipInputsTest, services_share_an_environment_only_when_pip_reads_the_same) {
  folder_.write("b/main.py", "");
  const auto environment = [&](const std::string& service, std::string_view requirements) {
    const PipInputs inputs = read_pip_inputs(requirements, folder_.path(service));
    return environment_for(requirements, inputs, "python3", "/usr/bin", folder_.path(service), "/venv")
        ->folder;
  };
  folder_.write("a/base.txt", "tinylib==1.0\n");
  folder_.write("b/base.txt", "tinylib==2.0\n");
  EXPECT_EQ(environment("a", "tinylib"), environment("b", "tinylib"));
  EXPECT_NE(environment("a", "-r base.txt"), environment("b", "-r base.txt"));
  folder_.write("b/base.txt", "tinylib==1.0\n");
  EXPECT_EQ(environment("a", "-r base.txt"), environment("b", "-r base.txt"));
  EXPECT_NE(environment("a", "-e ."), environment("b", "-e .")) << "each runs its own code";
}

TEST_F(PipInputsTest, an_environment_has_the_name_that_release_1_4_gives_it) {
  folder_.write("python3", "old");
  const std::string python = std::filesystem::canonical(folder_.path("python3"));
  const auto environment = [&] {
    return environment_for("tinylib", read("tinylib"), python, "", folder_.path("a"), "/venv").value();
  };
  const PythonEnvironment before = environment();
  const auto time = std::filesystem::last_write_time(python).time_since_epoch().count();
  const std::string key = "tinylib" + ('\0' + python) + '\0' + '3' + std::to_string(time) + '\0';
  EXPECT_EQ(before.folder, "/venv/" + hex(as_text(sha256(key))).substr(0, 32));
  folder_.write("python3", "newer");
  EXPECT_NE(environment().folder, before.folder);
  EXPECT_EQ(environment().latest, before.latest);
}

TEST(VariablesForPip, the_users_settings_are_passed_on_and_no_others) {
  EXPECT_EQ(
      variables_for_pip(
          {{"HOME", "/home/a"}, {"http_proxy", "p"}, {"PIP_INDEX_URL", "i"}, {"DB", "d"}, {"T", "t"}}, {"T"}),
      (std::vector<std::string>{"HOME=/home/a", "PIP_INDEX_URL=i", "T=t", "http_proxy=p"}));
  EXPECT_TRUE(variables_for_pip({}, {}).front().starts_with("HOME=/")) << "of the user, as Python finds it";
}

}  // namespace
}  // namespace p2p
