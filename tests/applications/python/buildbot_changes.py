# SPDX-License-Identifier: Apache-2.0
"""Records changes and a build through Buildbot's database layer, without starting a master."""

from buildbot import config
from buildbot.master import BuildMaster
from twisted.internet import defer, task


@defer.inlineCallbacks
def main(_):
    master = BuildMaster("master")
    master.config = config.master.FileLoader("master", "master.cfg").loadConfig()
    db = master.db
    yield db.setup()
    yield db.startService()
    for i in range(3):
        yield db.changes.addChange(author="ann", committer="ann", files=["a", "b"], comments="fix", revision=str(i), branch="main",
                                   repository="r", project="p", codebase="", properties={"n": (i, "Change")})
    builder = yield db.builders.findBuilderId("build")
    owner = yield db.masters.findMasterId("one")
    worker = yield db.workers.findWorkerId("worker")
    _, requests = yield db.buildsets.addBuildset(sourcestamps=[1], reason="test", properties={}, builderids=[builder], waited_for=False)
    build, number = yield db.builds.addBuild(builder, requests[builder], worker, owner, "starting")
    yield db.builds.finishBuild(build, 0)
    assert number == 1 and (yield db.builds.getBuild(build)).results == 0
    assert (yield db.changes.getLatestChangeid()) == 3
    yield db.stopService()


task.react(main)
