// This module defines the keys and values that the benchmark of reports reads.
import { stringify as stringifyYaml } from 'yaml'
import { serviceOf } from './fields.js'

/** The values are shuffled, because sorting rows that are already in order takes linear time. */
const smallValueOf = (index: number): string => serviceOf((index * 104_729) % 200_000)

const containers = Array.from({ length: 10 }, (_, index) => ({
  name: `container-${index}`,
  image: 'registry.example.com/shop/cart:1.14.2',
  resources: { limits: { cpu: '500m', memory: '768Mi' } },
  ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
}))

export const watchedPrefix = 'bench/small'

/** Each value has one word with an accent. */
export const small = { prefix: `${watchedPrefix}/`, count: 200_000, textOf: smallValueOf }

export const nested = {
  prefix: 'bench/nested/',
  count: 20_000,
  textOf: (index: number) =>
    JSON.stringify({ spec: { containers }, ...JSON.parse(smallValueOf(index)) }),
}

export const yamlValues = {
  prefix: 'bench/yaml/',
  count: 20_000,
  textOf: (index: number) => stringifyYaml(JSON.parse(smallValueOf(index))),
}

/** Returns values like the small ones, whose owner is four of the words, in changing order. */
function withWords(name: string, { count, words }: { count: number; words: string }) {
  const list = words.split(' ')
  const wordOf = (index: number, position: number): string =>
    list[Math.floor((index * 7919) / list.length ** position) % list.length] ?? ''
  const textOf = (index: number): string => {
    const service = JSON.parse(smallValueOf(index))
    service.meta.owner = [0, 1, 2, 3].map((position) => wordOf(index, position)).join(' ')
    return JSON.stringify(service)
  }
  return { prefix: `bench/${name}/`, count, textOf }
}

export const japanese = withWords('japanese', {
  count: 200_000,
  words: '決済 チーム 東京 運用 サーバー 在庫 管理 検索 ログイン 配送',
})

const count = 2000

export const arabic = withWords('arabic', {
  count,
  words: 'فريق الدفع خادم القاهرة تشغيل مخزون إدارة بحث دخول شحن',
})

export const hebrew = withWords('hebrew', {
  count,
  words: 'צוות תשלום שרת חיפה תפעול מלאי ניהול חיפוש כניסה משלוח',
})

export const hindi = withWords('hindi', {
  count,
  words: 'भुगतान टीम सर्वर दिल्ली संचालन भंडार प्रबंधन खोज प्रवेश वितरण',
})

export const thai = withWords('thai', {
  count,
  words: 'ทีม ชำระเงิน เซิร์ฟเวอร์ กรุงเทพ ปฏิบัติการ คลังสินค้า จัดการ ค้นหา เข้าสู่ระบบ จัดส่ง',
})

export const emoji = withWords('emoji', {
  count,
  words: 'team ✅ ⚠️ 🚀 👩‍💻 👍🏽 🇯🇵 payments ❤️ search',
})
