import './ha-and-ceph-stories.ts'
import './locked-guest-stories.ts'
import './plan-stories.ts'
import './postpone-stories.ts'
import './return-stories.ts'
import './trouble-stories.ts'

export { runUnder, STORIES, type Story } from './story.ts'
