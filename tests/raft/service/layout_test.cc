// A binary never misreads what another binary has stored. (U8)
#include <coracle/raft/service/typed/layout.h>

#include <gtest/gtest.h>

#include "tests/raft/service/typed_world.h"
#include "tests/raft/service/verdicts.h"

namespace coracle::raft::layout_test {
namespace {

using namespace std::chrono_literals;
using testing::IsSubstring;

using Seconds = std::chrono::seconds;

// clang-format off
struct First { int balance = 0; Seconds hold{}; };                     CORACLE_FIELDS(First, balance, hold)
struct Appended { int balance = 0; Seconds hold{}; int limit = 0; };   CORACLE_FIELDS(Appended, balance, hold, limit)
struct AppendedOther { int balance = 0; Seconds hold{}; bool on{}; };  CORACLE_FIELDS(AppendedOther, balance, hold, on)
struct Renamed { int cents = 0; Seconds hold{}; };                     CORACLE_FIELDS(Renamed, cents, hold)
struct Reused { int cents = 0; Seconds hold{}; int balance = 0; };     CORACLE_FIELDS(Reused, cents, hold, balance)
struct Inserted { int balance = 0; int limit = 0; Seconds hold{}; };   CORACLE_FIELDS(Inserted, balance, limit, hold)
struct Swapped { Seconds hold{}; int balance = 0; };                   CORACLE_FIELDS(Swapped, hold, balance)
struct Shorter { int balance = 0; };                                   CORACLE_FIELDS(Shorter, balance)
struct Retyped { std::string balance; Seconds hold{}; };               CORACLE_FIELDS(Retyped, balance, hold)
struct Finer { int balance = 0; std::chrono::milliseconds hold{}; };   CORACLE_FIELDS(Finer, balance, hold)
struct Wider { long balance = 0; Seconds hold{}; };                    CORACLE_FIELDS(Wider, balance, hold)
struct Unsigned { unsigned long balance = 0; Seconds hold{}; };        CORACLE_FIELDS(Unsigned, balance, hold)
struct Lists { std::vector<double> rates; };                           CORACLE_FIELDS(Lists, rates)
struct Floats { std::vector<float> rates; };                           CORACLE_FIELDS(Floats, rates)
struct Sets { std::set<double> rates; };                               CORACLE_FIELDS(Sets, rates)
// clang-format on

struct Open {
  std::string name;
};
CORACLE_FIELDS(Open, name)

template <class Account>
struct Bank {
  std::map<std::string, Account> accounts;

  std::size_t apply(const Open& open, Step& /*step*/) {
    accounts[open.name];
    return accounts.size();
  }
};
// NOLINTBEGIN(bugprone-macro-parentheses)
#define CORACLE_TEST_BANK(Account)         \
  struct Account##Bank : Bank<Account> {}; \
  CORACLE_FIELDS(Account##Bank, accounts)
// NOLINTEND(bugprone-macro-parentheses)
CORACLE_TEST_BANK(First)
CORACLE_TEST_BANK(Appended)
CORACLE_TEST_BANK(AppendedOther)
CORACLE_TEST_BANK(Renamed)
CORACLE_TEST_BANK(Reused)
CORACLE_TEST_BANK(Inserted)
CORACLE_TEST_BANK(Swapped)
CORACLE_TEST_BANK(Shorter)
CORACLE_TEST_BANK(Retyped)
CORACLE_TEST_BANK(Finer)
CORACLE_TEST_BANK(Wider)
CORACLE_TEST_BANK(Unsigned)
CORACLE_TEST_BANK(Lists)
CORACLE_TEST_BANK(Floats)
CORACLE_TEST_BANK(Sets)

template <class State>
Service<State> bank(std::uint64_t version = 1) {
  Service<State> service("bank");
  service.version(version);
  service.template command<Open>("open");
  return service;
}

std::string misfit_of(const Program& later) {
  return misfit(later.definition(), layout_of(bank<FirstBank>().definition()));
}

TEST(StoredLayout, AllowsWhatTheGuideAllows) {
  EXPECT_EQ(misfit_of(bank<AppendedBank>(2)), "");
  EXPECT_EQ(misfit_of(bank<RenamedBank>()), "");
  Service<ReusedBank> reused = bank<ReusedBank>(2);
  EXPECT_PRED_FORMAT2(IsSubstring, R"(declare renamed_field("balance", "cents"))",
                      misfit_of(reused));
  reused.renamed_field("balance", "cents");
  EXPECT_EQ(misfit_of(reused), "");
}

TEST(StoredLayout, NamesTheFieldThatWouldBeMisread) {
  EXPECT_TRUE(says(misfit_of(bank<InsertedBank>()), "`state.accounts.limit` .* before `hold`"));
  EXPECT_TRUE(says(misfit_of(bank<SwappedBank>()), "`state.accounts.balance` has moved"));
  EXPECT_TRUE(says(misfit_of(bank<ShorterBank>()), "contains `state.accounts.hold`"));
  EXPECT_TRUE(says(misfit_of(bank<RetypedBank>()), "contains `state.accounts.balance`"));
  EXPECT_TRUE(says(misfit_of(bank<FinerBank>()), "`state.accounts.hold`.* unit of time"));
  EXPECT_TRUE(says(misfit_of(Service<FirstBank>("bank")), "contains `open\\.re"));
}

template <class Earlier, class Later>
bool fits() {
  return misfit(bank<Later>().definition(), layout_of(bank<Earlier>().definition())).empty();
}

TEST(StoredLayout, AllowsOnlyATypeThatHoldsAllOldValues) {
  EXPECT_TRUE((fits<FirstBank, WiderBank>()));
  EXPECT_FALSE((fits<WiderBank, FirstBank>()));
  EXPECT_FALSE((fits<FirstBank, UnsignedBank>()));
  EXPECT_FALSE((fits<UnsignedBank, WiderBank>()));
  EXPECT_TRUE((fits<FloatsBank, ListsBank>()));
  EXPECT_FALSE((fits<ListsBank, FloatsBank>()));
  EXPECT_TRUE((fits<SetsBank, ListsBank>()));
  EXPECT_FALSE((fits<ListsBank, SetsBank>()));
}

class RecordedLayout : public testing::Test {
 protected:
  void run_all(const Program& binary) {
    cluster_.start_all(binary);
    cluster_.world.run_for(3s);
    EXPECT_EQ(cluster_.call(first_, Open{"ann"}), 1U) << cluster_.error;
    for (ServerId id = 1; id <= 3; ++id) EXPECT_TRUE(cluster_.host(id).running()) << id;
  }

  const Service<FirstBank> first_ = bank<FirstBank>();
  const Service<SwappedBank> swapped_ = bank<SwappedBank>();
  const Service<AppendedBank> appended_ = bank<AppendedBank>(2);
  const Service<AppendedBank> unversioned_ = bank<AppendedBank>();
  const Service<AppendedOtherBank> other_ = bank<AppendedOtherBank>(2);
  TypedWorld cluster_;
};

TEST_F(RecordedLayout, KeepsABinaryFromStarting) {
  run_all(first_);
  EXPECT_TRUE(says(cluster_.refusal_of(2, swapped_), "`state.accounts.balance` has moved"));
  run_all(first_);
}

TEST_F(RecordedLayout, KeepsABinaryOutOfANewCluster) {
  cluster_.start(1, first_);
  cluster_.start(2, first_);
  EXPECT_TRUE(says(cluster_.refusal_of(3, swapped_), "has moved"));
  run_all(first_);
}

TEST_F(RecordedLayout, FollowsEachUpgrade) {
  run_all(first_);
  run_all(appended_);
  EXPECT_TRUE(says(cluster_.refusal_of(1, other_), "contains `state.accounts.limit`"));
}

TEST_F(RecordedLayout, AlsoFollowsAChangeWithoutANewVersion) {
  run_all(first_);
  cluster_.start(1, unversioned_);
  cluster_.start(2, unversioned_);
  for (int restarts = 0; cluster_.leader() == 3 && restarts < 5; ++restarts)
    cluster_.start(3, first_);
  ASSERT_NE(cluster_.leader(), 3U);
  cluster_.world.run_for(3s);
  EXPECT_EQ(cluster_.refusal_of(1, first_), "") << "one server has not got the change";
  run_all(unversioned_);
  EXPECT_TRUE(says(cluster_.refusal_of(1, first_), "contains `state.accounts.limit`"));
}

TEST_F(RecordedLayout, AllowsADowngradeInTheTrialPeriod) {
  run_all(first_);
  cluster_.options.keep_behaviour = 1;
  run_all(appended_);
  cluster_.ask<net::Packed>(1, "take_backup");
  run_all(first_);
  EXPECT_TRUE(says(cluster_.refusal_of(1, swapped_), "has moved"));
}

TEST_F(RecordedLayout, BeginsWithClusterVersion5) {
  cluster_.options.keep_release = 4;
  run_all(first_);
  cluster_.options = {};
  run_all(first_);
  EXPECT_TRUE(says(cluster_.refusal_of(1, swapped_), "has moved"));
}

}  // namespace
}  // namespace coracle::raft::layout_test
